// Requests to the system account, from a client and from the nats tool.

import type { NatsConnection } from "@nats-io/transport-node";
import type { JsonObject } from "../member.ts";
import { findNatsCli, nats } from "../tools/nats-cli.ts";
import type { World } from "../topology/world.ts";
import { monitor } from "./endpoints.ts";

/** Options for every cluster of such a topology: an account for applications and the system account. */
export const SYSTEM_ACCOUNTS = { accounts: ["APP", "SYS"], top: { system_account: "SYS" } } as const;

export type Reply = { readonly [key: string]: unknown };

/** A server's response in the format of Go's ServerAPIResponse, as far as tests use it. */
export interface ServerReply {
  readonly server: {
    readonly name: string;
    readonly id: string;
    readonly seq: number;
    readonly [key: string]: unknown;
  };
  readonly data?: Reply | null;
  readonly error?: { readonly code: number; readonly description: string };
  readonly [key: string]: unknown;
}

/** Sends a request and returns one response. */
export async function asked(
  client: NatsConnection,
  subject: string,
  body: unknown = "",
): Promise<ServerReply> {
  const payload = typeof body === "string" ? body : JSON.stringify(body);
  return (await client.request(subject, payload, { timeout: 5_000 })).json<ServerReply>();
}

/** Sends a request and returns `count` responses, by server. */
export async function askedAll(
  client: NatsConnection,
  subject: string,
  count: number,
  body: unknown = "",
): Promise<Map<string, ServerReply>> {
  const payload = typeof body === "string" ? body : JSON.stringify(body);
  const answers = await client.requestMany(subject, payload, {
    strategy: "count",
    maxMessages: count,
    maxWait: 5_000,
  });
  const byServer = new Map<string, ServerReply>();
  for await (const message of answers) {
    const answer = message.json<ServerReply>();
    byServer.set(answer.server.name, answer);
  }
  return byServer;
}

/** The server id of a cluster's server, from its monitoring. */
export async function idOf(world: World, cluster: string): Promise<string> {
  return (await shown(world, cluster, "varz"))["server_id"] as string;
}

/** The response of a monitoring endpoint. */
export async function shown(world: World, cluster: string, path: string): Promise<Reply> {
  return await monitor<Reply>(world.member(cluster), `${path}`);
}

/** Runs the nats tool as the user of an account. If it fails, throws an error with its output. */
export async function tool(
  world: World,
  cluster: string,
  account: string,
  ...args: string[]
): Promise<string> {
  const login = ["--user", `${account}-user`, "--password", `${account}-pass`];
  const { code, out, err } = await nats(
    findNatsCli()!,
    world.member(cluster).clientUrl,
    [...login, ...args],
    20_000,
  );
  if (code !== 0) throw new Error(`nats ${args.join(" ")} ended with ${code}:\n${out}\n${err}`);
  return out;
}

/** The rows of a table printed by the tool, as arrays of cells. */
export function rows(table: string): string[][] {
  return table
    .split("\n")
    .filter((line) => line.startsWith("│"))
    .map((line) =>
      line
        .slice(1, -1)
        .split("│")
        .map((cell) => cell.trim()),
    );
}

/** The JSON documents in the output of the tool. */
export function documents(text: string): ServerReply[] {
  return text
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line) as ServerReply);
}

/** The paths and types of all fields of a document, including nested ones; an array counts by its first
 *  element. */
export function shape(value: unknown, at = ""): string[] {
  if (Array.isArray(value)) return value.length === 0 ? [] : shape(value[0], `${at}[]`);
  if (typeof value !== "object" || value === null) return [`${at}:${typeof value}`];
  return Object.entries(value as JsonObject).flatMap(([name, inner]) => shape(inner, `${at}.${name}`));
}
