// The operations of core NATS. Each returns whether its message reached the intended receiver, and whether
// the responses came back.

import { headers, type Msg, type MsgHdrs, type NatsConnection } from "@nats-io/transport-node";
import { ACCOUNTS, siteOf } from "../deployments.ts";
import { describeGroup, describeListener, describeMessage } from "../observations.ts";
import type { Client, ExchangeStep, Listener } from "../plan.ts";
import type { Run } from "../run.ts";

/** The steps use these sizes in turn. The larger ones need several reads, S2 blocks and fragments. */
const PAYLOAD_BYTES = [0, 0, 3_000, 0, 0, 0, 150_000];

type Handler = (message: Msg, connection: NatsConnection) => void;

export const EXCHANGES = {
  async publish(run: Run, step: ExchangeStep): Promise<boolean> {
    const received = await listen(run, step.receivers[0]!);
    await send(run, step);
    return received.length > 0;
  },

  async request(run: Run, step: ExchangeStep): Promise<boolean> {
    return (await request(run, step, ["response"])) > 0;
  },

  /** An empty message ends a chunked response. A singleton export passes only the first message. */
  async "streamed response"(run: Run, step: ExchangeStep): Promise<boolean> {
    return (await request(run, step, ["first", "second", "", "after the end"])) > step.count;
  },

  async "no responders"(run: Run, step: ExchangeStep): Promise<boolean> {
    const responses = await listen(run, inboxOf(step));
    await send(run, step, true);
    return responses.some((response) => response.headers?.code === 503);
  },

  async "response with a reply"(run: Run, step: ExchangeStep): Promise<boolean> {
    const receiver = step.receivers[0]!;
    const reply = `_INBOX.${step.id}.responder`;
    await listen(run, receiver, (message) => message.respond(payloadOf(run, step, "response"), { reply }));
    await listen(run, inboxOf(step), (message) => message.respond(payloadOf(run, step, "thanks")));
    const thanks = await listen(run, { client: receiver.client, subject: reply });
    await send(run, step, true);
    await run.awaitMessages(step.accounts.toReversed());
    await run.awaitMessages(step.accounts);
    return thanks.length > 0;
  },

  /** A group's member is chosen at random, so only its location and the number of copies are compared. */
  async "queue group"(run: Run, step: ExchangeStep): Promise<boolean> {
    const locations: string[] = [];
    for (const member of step.receivers)
      await run.subscribe(member, (message) => {
        const group = describeGroup(member.queue!);
        run.count(`${group} in ${member.client.account}`, message);
        locations.push(locationOf(run, step, member.client));
        run.observe(`a member of ${group} ${locations.at(-1)} receives`, message.subject);
      });
    await send(run, step);
    return locations.length > 0;
  },
};

/** A client's attempt to pass as a user of the account `account`. */
export function forgedHeaders(account: string): MsgHdrs {
  const info = {
    acc: account,
    svc: account,
    user: "forged",
    server: "forged",
    reply: "forged",
    tags: ["forged"],
  };
  const forged = headers();
  forged.set("Nats-Request-Info", JSON.stringify(info));
  return forged;
}

/** Observes the messages of a subscription, and collects them in the returned list. */
async function listen(run: Run, listener: Listener, handle?: Handler): Promise<Msg[]> {
  const received: Msg[] = [];
  await run.subscribe(listener, (message, connection) => {
    const receiver = describeListener(listener);
    run.observe(`${receiver} receives`, describeMessage(message));
    run.count(receiver, message);
    received.push(message);
    handle?.(message, connection);
  });
  return received;
}

/** Adds the step's observers, publishes its messages, and waits until they have arrived everywhere. */
async function send(run: Run, step: ExchangeStep, isRequest = false): Promise<void> {
  for (const observer of step.observers) await listen(run, observer);
  const publisher = await run.client(step.client);
  await run.awaitInterest(ACCOUNTS);
  const fields = step.headers === "forged" ? forgedHeaders("A") : headers();
  for (const color of ["red", "green"]) fields.append("Color", color);
  for (let sent = 0; sent < step.count; sent++)
    publisher.publish(step.subject, payloadOf(run, step, "message"), {
      ...(isRequest && { reply: `_INBOX.${step.id}.${sent}` }),
      ...(step.headers !== "none" && { headers: fields }),
    });
  await run.awaitMessages(step.accounts);
}

/** Returns the number of responses that arrive. */
async function request(run: Run, step: ExchangeStep, texts: readonly string[]): Promise<number> {
  await listen(run, step.receivers[0]!, (message) => {
    const options =
      message.headers === undefined || step.headers === "none" ? {} : { headers: message.headers };
    for (const text of texts) {
      if (text === "") message.respond();
      else message.respond(payloadOf(run, step, text), options);
    }
  });
  const responses = await listen(run, inboxOf(step));
  await send(run, step, true);
  await run.awaitMessages(step.accounts.toReversed());
  return responses.filter((response) => !response.headers?.code).length;
}

function payloadOf(run: Run, { id }: ExchangeStep, text: string): Buffer {
  return run.ledger.payload(`${text} of ${id}`, PAYLOAD_BYTES[Number(id.slice(1)) % PAYLOAD_BYTES.length]);
}

/** Each request has its own reply subject. Several requests share a wildcard subscription. */
function inboxOf({ id, client, count }: ExchangeStep): Listener {
  return { client, subject: `_INBOX.${id}.${count === 1 ? 0 : "*"}` };
}

/** Where a member is, as precisely as nats-server's preference determines it. nats-server chooses at random
 *  among the servers of a cluster, and among leaf node connections. */
function locationOf(run: Run, { client, path }: ExchangeStep, member: Client): string {
  const { sites } = run.plan;
  const [from, to] = [siteOf(sites, client.server), siteOf(sites, member.server)];
  const isOwn = from === to && path === "direct";
  const isDistinct = to.isTested || to.gateway !== undefined || run.plan.deployment === "sidecars";
  return isOwn || isDistinct ? `at ${to.name}` : "behind a leaf node connection";
}
