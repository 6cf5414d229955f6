import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { InterestStore } from "../../../src/interest/store.ts";
import { NameTable } from "../../../src/lib/intern.ts";
import { commandLine } from "../../../src/protocol/gateway-writer.ts";
import { CommandTemplates } from "../../../src/router/gateway/remote-interest.ts";
import { bytes } from "../../support/bytes.ts";

const { batchReader } = new InterestStore(1);
const names = new NameTable(1, 1_000_000);

/** The formats of gateway B's start and complete commands, learned from those of account FIRST. */
function taught(): CommandTemplates {
  const shapes = new CommandTemplates();
  for (const command of [2, 3] as const) {
    const line = bytes(commandLine("B", command, "FIRST"));
    shapes.learn(line, 5, line.length - 2, command, btoa("FIRST"));
  }
  return shapes;
}

/** The result for a line that is followed by another one. */
function seen(shapes: CommandTemplates, line: string): string | null {
  const buf = bytes(`${line}PING\r\n`);
  batchReader.expect(shapes);
  batchReader.feed(buf, 0, buf.length);
  const command = batchReader.command();
  expect(batchReader.consumed).toBe(command === 0 ? 0 : bytes(line).length);
  return command === 0
    ? null
    : `${command} ${names.text(batchReader.lookUp((...name) => names.internBytes(...name, 0)))}`;
}

test("a command with a known format is recognised for every other account, in any order", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom(2, 3), fc.string({ minLength: 1 }))), (lines) => {
      const commands = taught();
      for (const [command, name] of lines as [2 | 3, string][]) {
        const text = Buffer.from(name, "utf8").toString("utf8");
        expect(seen(commands, commandLine("B", command, name))).toBe(`${command} ${text}`);
      }
    }),
  );
});

test("a command that differs in anything but the account is left to the JSON parser", () => {
  const commands = taught();
  const line = commandLine("B", 2, "ACC");
  expect(seen(commands, commandLine("C", 2, "ACC"))).toBeNull();
  expect(seen(commands, line.replace("INFO ", "INFO  "))).toBeNull();
  expect(seen(commands, line.replace("INFO ", "info "))).toBeNull();
  expect(seen(commands, line.replace("}\r\n", ',"gateway_cmd":3}\r\n'))).toBeNull();
  expect(seen(commands, line.replace("}\r\n", "}\n"))).toBeNull();
  expect(seen(commands, line.replace("\r\n", " \r\n"))).toBeNull();
});

test("a command whose payload is not valid base64 is left to the JSON parser", () => {
  const commands = taught();
  const line = (payload: string) => commandLine("B", 2, "ACC").replace(btoa("ACC"), payload);
  for (const payload of ["", "QUN", "QU=D", "====", "QUND\\u0041", "Q UND", "QUNDQ==="]) {
    expect(seen(commands, line(payload))).toBeNull();
  }
  expect(seen(commands, line("QQ=="))).toBe("2 A");
});

test("an incomplete line is not recognised", () => {
  const commands = taught();
  const line = bytes(commandLine("B", 3, "ACC"));
  batchReader.expect(commands);
  for (let end = 0; end <= line.length; end++) {
    batchReader.feed(line, 0, end);
    expect(batchReader.command()).toBe(end < line.length ? 0 : 3);
  }
});

test("a command with two payload fields is not used as a format", () => {
  const commands = new CommandTemplates();
  const line = commandLine("B", 2, "ACC").replace("}\r\n", `,"GATEWAY_CMD_PAYLOAD":"${btoa("ACC")}"}\r\n`);
  const buf = bytes(line);
  commands.learn(buf, 5, buf.length - 2, 2, btoa("ACC"));
  expect(seen(commands, line)).toBeNull();
});

test("a change of account is detected, even if both names share a prefix", () => {
  const shapes = taught();
  const names = ["ABC", "ABC", "AB", "ABC", "ABD", "A", "A B", "A", "ABC"];
  const others = names.map((name) => {
    batchReader.account = 7;
    expect(seen(shapes, commandLine("B", 2, name))).toBe(`2 ${name}`);
    return batchReader.account === 0;
  });
  expect(others).toEqual(names.map((name, at) => name !== names[at - 1]));
});

test("interest lines of another account are not consumed, and that account is returned", () => {
  const next = (line: string): string => {
    const buf = bytes(line);
    batchReader.feed(buf, 0, buf.length);
    const command = batchReader.command();
    expect(batchReader.consumed).toBe(0);
    return command === 0
      ? ""
      : `${command} ${names.text(batchReader.lookUp((...name) => names.internBytes(...name, 0)))}`;
  };
  const lines = ["RS+ AB x\r\n", "RS+ AB y\r\n", "RS- A x\r\n", "RS+ ABC x", "RS+ ABCD", "RS+  x\r\n"];
  expect(lines.map(next)).toEqual(["1 AB", "", "1 A", "1 ABC", "", ""]);
});
