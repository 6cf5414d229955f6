// Runs real nats-servers for the demo, as child processes that never outlive it.

import { causeOf, withResolvedPath } from "../../lib/system-error.ts";
import { isAtLeast } from "../../lib/version.ts";
import type { DemoSettings, ServerKind } from "./server.ts";
import { until } from "./wait.ts";

/** Older servers start in optimistic mode, in which the demo's unwanted orders would cross the WAN. */
export const VERSION_MIN = "2.9";
const VERSION_MILLIS = 10_000;

/** A shell script that runs the nats-server $0 with the configuration $1 in a temporary folder. Its input
 *  closes when the demo ends, even by SIGKILL, and the script then kills the server and removes the
 *  folder. */
const SUPERVISOR = `trap '' HUP INT TERM PIPE
folder=$(mktemp -d "\${TMPDIR:-/tmp}/isthmus-demo.XXXXXX") && cd "$folder" || exit
folder=$PWD
printf %s "$1" > nats.conf
"$0" -c nats.conf & read -r _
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
  async start(settings: DemoSettings): Promise<void> {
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
    await started(`nats-server ${settings.server_name}`, supervisor.stderr);
  }

  /** Resolves when all servers and their folders are gone. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { stdin } of this.#supervisors) void stdin.end();
    await Promise.all(this.#supervisors.map(({ exited }) => exited));
  }
}

/** Resolves when a server's log says that it is ready. The rest of the log is read and discarded, so that
 *  the server never blocks on it. */
async function started(name: string, stream: ReadableStream<Uint8Array>): Promise<void> {
  let log = "";
  const isReady = () => log.includes("Server is ready");
  void (async () => {
    for await (const chunk of stream) if (!isReady()) log += Buffer.from(chunk).toString();
  })();
  await until(`${name} did not start`, () => {
    // Configuration errors and shell errors lack the "[pid]" prefix of ordinary log lines.
    const failure = /(?<=\[FTL\] ).*|^[^[\n].*/m.exec(log);
    if (failure !== null) throw new Error(`${name} did not start: ${failure[0]}`);
    return isReady();
  });
}
