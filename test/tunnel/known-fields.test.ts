// Which fields of INFO and CONNECT pass a tunnel.

import { expect, test } from "bun:test";
import { connectLine, infoLine } from "../lab/raw/raw-gateway.ts";
import { GATEWAY_PORT } from "../simulation/server.ts";
import { LOGIN, TUNNEL_PORT, Tunneled } from "./tunneled.ts";

/** Returns the INFOs that the dialer gets for this one of the acceptor, and whether it is closed. */
function passed(json: string, world = new Tunneled()) {
  const { dialer, acceptor } = world.connect();
  acceptor.send(`INFO ${json}\r\n`);
  world.pass(100);
  return { infos: dialer.got("INFO").slice(1), isClosed: dialer.isClosed };
}

test.each([
  ["a long s", '{"gateway":"west","gateway_urlſ":["around:1"]}', '{"gateway":"west"}'],
  ["an escaped long s", '{"gateway":"west","gateway_url\\u017f":["around:1"]}', '{"gateway":"west"}'],
  ["other addresses", '{"gateway":"west","ip":"around","connect_urls":["around:1"]}', '{"gateway":"west"}'],
  ["a repeated name", '{"gateway":"a","GATEWAY":"west"}', '{"gateway":"west"}'],
  ["a null after a value", '{"gateway":"west","gateway_cmd":2,"gateway_cmd":null}', '{"gateway":"west"}'],
  ["a newer proto", '{"gateway":"west","proto":4}', '{"gateway":"west","proto":3}'],
])("an INFO with %s is rewritten", (_, sent, got) => {
  expect(passed(sent)).toEqual({ infos: [got], isClosed: false });
});

test.each([
  '{"gateway":7}',
  '{"gateway":"west","gateway_cmd":258}',
  '{"gateway":"west","gateway_cmd":2,"gateway_cmd_payload":[65,80,80]}',
  '{"gateway":"west","gateway_cmd":2,"gateway_cmd_payload":"QV\\nBQ"}',
])("a known field of a wrong type closes the connection: %s", (json) => {
  expect(passed(json)).toEqual({ infos: [], isClosed: true });
});

test("a lone surrogate is read and passed on as U+FFFD, which is what nats-server would read", () => {
  const infos = ['{"gateway":"west","server_name":"\ufffd"}'];
  expect(passed('{"gateway":"west","server_name":"\\ud800"}')).toEqual({ infos, isClosed: false });
});

test("an unknown command is left out and logged", () => {
  const world = new Tunneled();
  expect(passed('{"gateway":"west","gateway_cmd":4}', world)).toEqual({ infos: [], isClosed: false });
  expect(world.log).toContain("Not forwarding the gateway_cmd 4");
});

test("an unknown command as the first INFO closes the connection, so that no later INFO takes its place", () => {
  const world = new Tunneled();
  const east = { gateway: "east", ...LOGIN };
  const dialer = world.open("east", "gw.west", GATEWAY_PORT)!;
  world.pass(200);
  dialer.send(`${connectLine(east)}${infoLine(east, { gateway_cmd: 4 })}INFO {"gateway":"north"}\r\n`);
  world.pass(200);
  expect([dialer.isClosed, world.accepted.west.at(-1)!.got("INFO")]).toEqual([true, []]);
});

test("the new fields of a handshake do not pass, and each is logged once", () => {
  const world = new Tunneled();
  const east = { gateway: "east", ...LOGIN };
  for (let i = 0; i < 2; i++) {
    const dialer = world.open("east", "gw.east", TUNNEL_PORT)!;
    world.pass(200);
    dialer.send(connectLine(east).replace("{", '{"batches":true,') + infoLine(east, { batches: true }));
    world.pass(200);
    const { lines } = world.accepted.west.at(-1)!;
    expect(lines.map(({ verb }) => verb)).toEqual(["CONNECT", "INFO"]);
    expect(JSON.stringify(lines)).not.toContain("batches");
  }
  expect(world.log.match(/Not forwarding .* of \w+/g)).toEqual([
    'Not forwarding the field "batches" of CONNECT',
    'Not forwarding the field "batches" of INFO',
  ]);
});
