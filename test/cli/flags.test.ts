// The command line is parsed like nats-server's, and mistakes are explained.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { COMMANDS } from "../../src/cli/commands.ts";
import { parseArguments } from "../../src/cli/flags.ts";
import { overridesOf } from "../../src/cli/serve.ts";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { commandLine } from "../support/command-line.ts";

const split = (line: string): string[] => line.split(" ").filter((word) => word !== "");
const overrides = (argv: string[]) => overridesOf(parseArguments(COMMANDS[""]!, argv).flags);

describe("flags of the server", () => {
  test.each<[string, object]>([
    ["", {}],
    ["-p 5222", { port: 5222 }],
    ["-p -1", { port: 0 }],
    ["--port=5222 -m 8222", { port: 5222, httpPort: 8222 }],
    ["--http_port 8222", { httpPort: 8222 }],
    ["-a 0.0.0.0", { host: "0.0.0.0" }],
    ["--addr ::1", { host: "::1" }],
    ["-net h", { host: "h" }],
    ["-n a --name b", { serverName: "b" }],
    ["--server_name c", { serverName: "c" }],
    ["-P isthmus.pid -l isthmus.log", { pidFile: "isthmus.pid", logFile: "isthmus.log" }],
    ["--pid a --log b", { pidFile: "a", logFile: "b" }],
    ["-T=false", { logtime: false }],
    ["--logtime", { logtime: true }],
    ["-D", { debug: true }],
    ["--debug --trace", { debug: true, trace: true }],
    ["-V", { trace: true }],
    ["-VV", { trace: true, traceVerbose: true }],
    ["-DV", { debug: true, trace: true }],
    ["-DVV", { debug: true, trace: true, traceVerbose: true }],
    ["-DVV -D=0", { debug: false, trace: true, traceVerbose: true }],
    ["-D -DV -D=0", { debug: false, trace: true }],
  ])("%p", (line, wanted) => expect(overrides(split(line))).toEqual(wanted));

  test("a value may contain blanks or an equals sign, or look like a flag", () => {
    expect(overrides(["-l", "a b=c"])).toEqual({ logFile: "a b=c" });
    expect(overrides(["--log=-D"])).toEqual({ logFile: "-D" });
  });
});

test.each<[string, string, string[], Record<string, string>]>([
  ["", "--config=a.yaml -t", [], { config: "a.yaml", t: "true" }],
  ["check", "-json -config a -c b", [], { config: "b", json: "true" }],
  ["import", "-o=b a.conf", ["a.conf"], { output: "b" }],
  ["explain", "A b --reply r --from=leaf --size 5", ["A", "b"], { reply: "r", from: "leaf", size: "5" }],
  ["explain", "A -- -b", ["A", "-b"], {}],
  ["status", "--all=0 --url http://h:1/base", [], { all: "false", url: "http://h:1/base" }],
  ["status", "--url http://a --url http://b", [], { url: "http://b" }],
  ["traffic", "--url http://a --all --url http://b", [], { all: "true", url: "http://a http://b" }],
  ["log-level", "", [], {}],
  ["log-level", "debug --admin=/a.sock", ["debug"], { admin: "/a.sock" }],
])("the arguments of %p: %p", (name, line, words, flags) => {
  expect(parseArguments(COMMANDS[name]!, split(line))).toEqual({ words, flags });
});

describe("mistakes", () => {
  const TUNNEL_COMMANDS =
    "isthmus tunnel run, isthmus tunnel enable, isthmus tunnel disable, isthmus tunnel prepare";

  test.each([
    ["-q", "unknown flag -q; see --help"],
    ["--prot 5", "unknown flag --prot; did you mean --port?"],
    ["-constructor", "unknown flag -constructor; see --help"],
    ["--jetstream", "--jetstream is not supported yet; see --help"],
    ["-sl restart", 'unknown signal "restart"; use one of ldm, stop, quit, term, reopen, reload'],
    ["-sl reload=1=2", "invalid signal parameters: 2"],
    ["-ms 0", "--https_port: a port must be between 1 and 65535, or -1 for a free port, not 0"],
    ["--log_size_limit 5", "--log_size_limit: too small: the minimum is 1024 bytes"],
    ["-p", "-p requires a value; use -p <port>"],
    ["-p 1.5", 'invalid value "1.5"; use -p <port>'],
    ["-m 99999", "--http_port: a port must be between 1 and 65535, or -1 for a free port, not 99999"],
    ["-a nats://h", "--addr: expected a host name or address without a port; write 127.0.0.1"],
    ["-D=maybe", '-D must be true or false, not "maybe"'],
    ["-t", "-t requires a configuration file; use -c <file>"],
    ["-c=", "-c requires a value; use -c <file>"],
    ["launch", 'unknown command "launch"; see --help'],
    ["relaod", 'unknown command "relaod"; did you mean reload?'],
    ["tunel enable", 'unknown command "tunel"; did you mean tunnel?'],
    ["tunnel enabel", 'unknown command "tunnel enabel"; did you mean tunnel enable?'],
    ["enable", 'unknown command "enable"; did you mean tunnel enable?'],
    ["tunnel", `missing subcommand; use one of: ${TUNNEL_COMMANDS}`],
    ["tunnel xyzzy", `unknown command "tunnel xyzzy"; use one of: ${TUNNEL_COMMANDS}`],
    ["-D tap", 'unexpected argument "tap"; see --help'],
    ["-", "invalid flag -; see --help"],
    ["---p 1", "invalid flag ---p; see --help"],
  ])("%p", async (line, message) => {
    expect(await commandLine(split(line))).toEqual({
      exitCode: 1,
      stdout: "",
      stderr: `isthmus: ${message}\n`,
    });
  });

  test.each([
    ["check isthmus.yaml", 'unexpected argument "isthmus.yaml"; use isthmus check -c FILE'],
    ["check -p 1", "unknown flag -p; see --help"],
    ["status --ulr x", "unknown flag --ulr; did you mean --url?"],
    ["status --jsno", "unknown flag --jsno; did you mean --json?"],
    ["import", "missing <nats.conf>; see --help"],
    ["explain a", "missing <subject>; see --help"],
    ["explain a b c", 'unexpected argument "c"; see --help'],
    ["explain a b --from moon", 'invalid value "moon"; use --from <client|leaf|gateway>'],
    ["status --url h:1", 'invalid value "h:1"; use --url <http://host:port>'],
    ["status --url http://h --admin s", "--admin and --url cannot be combined"],
    ["traffic --period week", 'invalid value "week"; use --period <minute|hour|day>'],
    ["traffic --all --limit 3", "--all and --limit cannot be combined"],
    ["status --__proto__ x", "unknown flag --__proto__; see --help"],
  ])("%p", async (line, message) => {
    const stderr = `isthmus ${split(line)[0]}: ${message}\n`;
    expect(await commandLine(split(line))).toEqual({ exitCode: 1, stdout: "", stderr });
  });

  test("any arguments are parsed, or refused with a message of our own", async () => {
    const odd = split("-p -c -- -DV -T= -t --log = -= --=x -p=-p __proto__ --__proto__");
    const word = fc.oneof(fc.string({ maxLength: 6 }), fc.constantFrom(...odd));
    const parse = (argv: string[]): void => {
      try {
        overrides(argv);
      } catch (error) {
        expect((error as Error).name).toBe("Error");
      }
    };
    await fc.assert(fc.property(fc.array(word, { maxLength: 6 }), parse), { numRuns: 500 });
  });
});

test.each(["-h", "--help -p 1", "help"])(
  "%p says what Isthmus is, and lists all commands by task before the server's flags",
  async (line) => {
    const { exitCode, stdout } = await commandLine(split(line));
    expect(exitCode).toBe(0);
    expect(stdout.match(/(?<=^ +|, )--?\w+/gm)).toHaveLength(39);
    const [commands = "", options] = stdout.split("\nServer options");
    expect(commands).toMatch(/^Isthmus connects [^.]+\.\n\nUsage: /);
    expect(commands).toMatch(/^Set up a tunnel:\n +tunnel enable +Add a tunnel/m);
    const listed = [...commands.matchAll(/^ {4}(\S.*?) {2}/gm)].map(([, name]) => name);
    expect(["", ...listed].sort()).toEqual(Object.keys(COMMANDS).sort());
    expect(options).toContain("-c, --config <file>");
  },
);

test.each(["kick -h", "help kick"])("%p shows the help of one command", async (line) => {
  expect((await commandLine(split(line))).stdout).toBe(`Usage: isthmus kick <connection> [options]

Close a client (cid:N), gateway (gid:N) or leaf node (lid:N) connection.

Options:
    --json                  Print JSON
    --admin <file>          Path of the server's admin socket
    --box, --pair <letter>  Gateway box or pair of sidecars, if this host runs several (default: a)
    -h, --help              Show this message
`);
});

test.each(["-v", "--version", "version"])("%p prints the version on one line", async (line) => {
  expect((await commandLine([line])).stdout).toBe(`isthmus: v${PRODUCT_VERSION}\n`);
});
