// Runs real nats-servers for the demo, as child processes that never outlive it.

import { causeOf, withResolvedPath } from "../../lib/system-error.ts";
import { isAtLeast } from "../../lib/version.ts";
import type { DemoSettings, Server, ServerKind } from "./server.ts";
import { until } from "./wait.ts";

/** A tunnel's failover needs nats-server 2.9 or later. */
export const VERSION_MIN = "2.9";
const VERSION_MILLIS = 10_000;

/** A shell script that runs the nats-server $0 with the configuration $1 in a temporary folder. Each line of
 *  input restarts the server. The input closes when the demo ends, even by SIGKILL, and the script then kills
 *  the server and removes the folder. */
const SUPERVISOR = `trap '' HUP INT TERM PIPE
folder=$(mktemp -d "\${TMPDIR:-/tmp}/isthmus-demo.XXXXXX") && cd "$folder" || exit
folder=$PWD
printf %s "$1" > nats.conf
while "$0" -c nats.conf & read -r _; do kill $!; wait; done
kill -KILL $!; wait; cd /; rm -rf "$folder"`;

export class NatsServers implements ServerKind {
  readonly hasJetStream = true;
  readonly #supervisors: Bun.Subprocess<"pipe", "ignore", "pipe">[] = [];
  #isStopped = false;

  /** Takes a path, or a name on the PATH. If the demo cannot use that program, returns a sentence fragment
   *  that says why. */
  static find(program: string): NatsServers | string {
    const path = Bun.which(program);
    if (path === null) {
      const missing = `there is no executable ${program}`;
      return program.includes("/") ? withResolvedPath(missing, program) : `${missing} on the PATH`;
    }
    let output: string;
    try {
      const limits = { timeout: VERSION_MILLIS, killSignal: "SIGKILL", maxBuffer: 4_096 };
      output = Bun.spawnSync([path, "--version"], limits).stdout.toString();
    } catch (error) {
      return `${path} does not run: ${causeOf(error as Error)}`;
    }
    const version = /^nats-server: v(\d+\.\d+\.\d+)/.exec(output)?.[1];
    if (version === undefined) return `${path} --version does not print a nats-server version`;
    if (!isAtLeast(version, `${VERSION_MIN}.0`)) return `${path} is too old (version ${version})`;
    return new NatsServers(path.startsWith("/") ? path : `${process.cwd()}/${path}`, version);
  }

  private constructor(
    private readonly path: string,
    readonly version: string,
  ) {}

  /** Throws an Error with the server's error message if it cannot start, for example because a port is in
   *  use. */
  async start(settings: DemoSettings): Promise<Server> {
    // Ctrl-C can come while the demo is still starting servers, and `stop` would not wait for this one.
    if (this.#isStopped) throw new Error("the demo has ended");
    const conf = JSON.stringify(settings);
    // Detached, so that a SIGKILL of the demo's process group spares the supervisor.
    const supervisor = Bun.spawn(["/bin/sh", "-c", SUPERVISOR, this.path, conf], {
      stdio: ["pipe", "ignore", "pipe"],
      env: { PATH: "/usr/bin:/bin", ...process.env },
      detached: true,
    });
    this.#supervisors.push(supervisor);
    const nextStart = followLog(`nats-server ${settings.server_name}`, supervisor.stderr);
    await nextStart();
    return {
      async restart() {
        const started = nextStart();
        supervisor.stdin.write("\n");
        await Promise.all([supervisor.stdin.flush(), started]);
      },
    };
  }

  /** Resolves when all servers and their folders are gone. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { stdin } of this.#supervisors) void stdin.end();
    await Promise.all(this.#supervisors.map(({ exited }) => exited));
  }
}

/** Reads a server's log. Returns a function that waits until the log next says that the server is ready. */
function followLog(name: string, stream: ReadableStream<Uint8Array>): () => Promise<void> {
  let log = "";
  let isStarting = false;
  void (async () => {
    for await (const chunk of stream) if (isStarting) log += Buffer.from(chunk).toString();
  })();
  return async () => {
    [log, isStarting] = ["", true];
    await until(`${name} did not start`, () => {
      // Configuration errors and shell errors lack the "[pid]" prefix of ordinary log lines.
      const failure = /(?<=\[FTL\] ).*|^[^[\n].*/m.exec(log);
      if (failure !== null) throw new Error(`${name} did not start: ${failure[0]}`);
      return log.includes("Server is ready");
    });
    isStarting = false;
  };
}
