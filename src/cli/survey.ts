// `isthmus survey`: watches a plain super-cluster as a client, and says whether tunnels would help.

import { writeFileSync } from "node:fs";
import {
  flagOf,
  LOGIN,
  loginOf,
  type NatsContext,
  overridden,
  readContext,
  selectedContext,
  splitUrls,
  TLS_FIRST,
} from "./client-login.ts";
import { type Command, CommandError, type Invocation } from "./command.ts";
import type { Endpoint } from "./load/endpoint.ts";
import { checkWritable, type Out } from "./output.ts";
import { screenOf } from "./screen.ts";

const EXIT_NOT_MEASURED = 2;
const CONNECT_MILLIS = 5_000;
const DEFAULT_SERVER = "nats://127.0.0.1:4222";
const DEFAULT_SECONDS = 60;
/** The typical price of cloud traffic between two regions of one continent, in dollars per GB. */
const DEFAULT_PRICE = 0.02;

export const SURVEY: Command = {
  help: "Watch a super-cluster without Isthmus, and say whether tunnels would help",
  words: [],
  flags: [
    { names: ["--context"], takes: "name", help: "Context of the nats command, for the system account" },
    {
      names: ["-s", "--server"],
      takes: "url",
      help: "NATS server (default: $NATS_URL, or the selected context)",
    },
    {
      names: ["--sample"],
      takes: "context|creds|url",
      isRepeatable: true,
      help: "Login of an account whose messages are sampled; repeat it for more",
    },
    {
      names: ["--seconds"],
      takes: "seconds",
      pattern: /^[1-9]\d{0,4}$/,
      help: `Time to watch (default: ${DEFAULT_SECONDS})`,
    },
    {
      names: ["--price"],
      takes: "price",
      pattern: /^\d{1,6}(?:\.\d+)?$/,
      help: `Of a GB between regions (default: ${DEFAULT_PRICE})`,
    },
    { names: ["--html"], takes: "file", help: "Also write a page with a map and charts" },
    { names: ["--json"], help: "Print JSON" },
    { names: ["--all"], help: "Show everything, even beyond one screen" },
    ...LOGIN.map(flagOf),
    TLS_FIRST,
  ],
  run: survey,
};

/** Exits with 0 whatever the verdict, and with 2 if it could not measure, even after a partial report. */
async function survey(invocation: Invocation, out: Out): Promise<number> {
  const { flags } = invocation;
  // Imported here, so that a server never loads them.
  const { runSurvey } = await import("./survey/survey.ts");
  const { pageOf } = await import("./survey/page.ts");
  const { surveyLines } = await import("./survey-lines.ts");
  const endpoints: Endpoint[] = [];
  try {
    const [system, ...samples] = targetsOf(invocation);
    if (flags["html"] !== undefined) checkWritable(flags["html"]);
    endpoints.push(await open(system!, true));
    for (const sample of samples) endpoints.push(await open(sample, false));
    const seconds = Number(flags["seconds"] ?? DEFAULT_SECONDS);
    if (process.stderr.isTTY) out.write("stderr", `watching for ${seconds} s …\n`);
    const options = {
      seconds,
      pricePerGb: Number(flags["price"] ?? DEFAULT_PRICE),
      inboxPrefix: system!.inboxPrefix,
    };
    const found = await runSurvey(endpoints[0]!, endpoints.slice(1), options);
    if (flags["json"] === "true") out.line(JSON.stringify(found, null, 2));
    else out.lines(surveyLines(found, screenOf(process.stdout), flags["all"] === "true"), false);
    if (flags["html"] !== undefined) writeFileSync(flags["html"], pageOf(found));
    return found.links.length === 0 && found.verdict.kind === "unclear" ? EXIT_NOT_MEASURED : 0;
  } catch (error) {
    throw new CommandError((error as Error).message, EXIT_NOT_MEASURED);
  } finally {
    for (const { connection } of endpoints) void connection.close();
  }
}

/** Returns the system account's login, followed by the logins given with --sample. */
function targetsOf({ flags, environment }: Invocation): NatsContext[] {
  const server = flags["server"] ?? (flags["context"] === undefined ? environment["NATS_URL"] : undefined);
  // The password of the selected context must not go to another server by accident.
  const name = flags["context"] ?? (server ? undefined : selectedContext(environment));
  const context: NatsContext = name === undefined ? { login: {} } : readContext(name, environment);
  const login = overridden(context.login, loginOf(flags, flags["context"] === undefined ? environment : {}));
  const url = server || context.url;
  const tls = Object.fromEntries(Object.entries(login).filter(([key]) => key.startsWith("tls")));
  const samples = (flags["sample"]?.split(" ") ?? []).map((sample): NatsContext => {
    if (/:\/\/|@/.test(sample)) return { url: sample, login: tls };
    if (!/\/|\.creds$/.test(sample)) return readContext(sample, environment);
    // A login in the URL would override the file.
    return { url: url?.replace(/[^/,]*@/g, ""), login: { ...tls, creds: sample } };
  });
  return [{ ...context, url, login }, ...samples];
}

/** Connects to the first URL that works, or throws the last URL's error. A sampler must not reconnect,
 *  because it would resubscribe without its checks, possibly in another region. */
async function open(
  { url = DEFAULT_SERVER, login, inboxPrefix }: NatsContext,
  reconnect: boolean,
): Promise<Endpoint> {
  const { openEndpoint } = await import("./load/endpoint.ts");
  const use = { name: "isthmus survey", ifDenied: "allow it", reconnect, inboxPrefix };
  const [first, ...others] = splitUrls(url);
  return others.reduce(
    (tried, next) => tried.catch(() => openEndpoint(next, login, CONNECT_MILLIS, use)),
    openEndpoint(first!, login, CONNECT_MILLIS, use),
  );
}
