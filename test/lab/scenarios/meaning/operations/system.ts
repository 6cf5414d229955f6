// The requests and events of the system account. A server handles them apart from the connection on which
// they arrive, so a barrier alone does not cover them.

import type { Msg } from "@nats-io/transport-node";
import { until } from "../../../wait.ts";
import { SYSTEM_ACCOUNT, serversOf, siteOf } from "../deployments.ts";
import type { Client } from "../plan.ts";
import type { Run } from "../run.ts";
import { UNSUPPORTED } from "../unsupported.ts";

const ENDPOINTS = "IDZ VARZ SUBSZ CONNZ ROUTEZ GATEWAYZ LEAFZ ACCOUNTZ JSZ HEALTHZ PROFILEZ IPQUEUESZ".split(
  " ",
);

/** The parts of responses and events that are compared. */
interface Report {
  readonly server?: { name: string; cluster?: string; domain?: string };
  readonly client?: { name?: string; acc: string; user?: string; kind?: string };
  readonly data?: { user?: string; account?: string; connections?: { name: string }[] };
  readonly error?: { code: number };
  readonly reason?: string;
}

/** A client in the system account, and a client of the server and account that it asks about. The
 *  system accounts of their servers are connected. */
interface Roles {
  readonly id: string;
  readonly client: Client;
  readonly target: Client;
}

export const SYSTEM_OPERATIONS = {
  async "server ping"(run: Run, { client, id }: Roles): Promise<boolean> {
    const reports = await ask(run, client, "$SYS.REQ.SERVER.PING", id);
    for (const { server } of reports) run.observe("response", serverOf(server));
    return reports.length > 1;
  },

  async "server endpoints"(run: Run, { client, target }: Roles): Promise<boolean> {
    const serverId = (await run.admin(target.server, SYSTEM_ACCOUNT)).info!.server_id;
    const connection = await run.client(client);
    const unsupported = UNSUPPORTED.flatMap(({ endpoints = [] }) => endpoints);
    for (const endpoint of ENDPOINTS.filter((each) => !unsupported.includes(each))) {
      const subject = `$SYS.REQ.SERVER.${serverId}.${endpoint}`;
      const { server, data, error } = (
        await connection.request(subject, "", { timeout: run.timeoutMillis })
      ).json<Report>();
      run.observe(endpoint, { server: server?.name, hasData: data !== undefined, error: error?.code });
    }
    return true;
  },

  async "account connections"(run: Run, { client, target, id }: Roles): Promise<boolean> {
    const account = run.configuration.accountId(siteOf(run.plan.sites, target.server), target.account);
    await run.client(target);
    const requests = [
      [client, `$SYS.REQ.ACCOUNT.${account}.CONNZ`],
      [{ ...target, user: "app" }, "$SYS.REQ.ACCOUNT.PING.CONNZ"],
    ] as const;
    let count = 0;
    for (const [requester, subject] of requests)
      for (const { server, data, error } of await ask(
        run,
        requester,
        subject,
        `${id}.${requester.account}`,
      )) {
        const names = data?.connections?.map(({ name }) => name).filter((name) => name?.includes("@"));
        count++;
        run.observe(`${server?.name} responds to ${subject}`, error?.code ?? names?.sort() ?? "nothing");
      }
    return count > requests.length;
  },

  /** The neighbors of a nats-server respond too, and describe their leaf node connection. Only the responses
   *  about the client itself are compared, because sidecar-differences.md lists this difference. */
  async "user info"(run: Run, { target, id }: Roles): Promise<boolean> {
    const reports = await ask(run, target, "$SYS.REQ.USER.INFO", id);
    const isOwn = (user = "") => (run.configuration.names.get(user) ?? user).endsWith(`-${target.user}`);
    const { user, account } = reports.find(({ data }) => isOwn(data?.user))?.data ?? {};
    run.observe("response", { user, account });
    return user !== undefined;
  },

  async "connection events"(run: Run, { client, target, id }: Roles): Promise<boolean> {
    let count = 0;
    for (const event of ["CONNECT", "DISCONNECT"])
      await run.subscribe({ client, subject: `$SYS.ACCOUNT.*.${event}` }, (message) => {
        const { server, client: { name, acc, user, kind } = {}, reason } = message.json<Report>();
        if (name !== id) return;
        run.observe(message.subject, { server: serverOf(server), acc, user, kind, reason });
        count++;
      });
    await run.awaitInterest([SYSTEM_ACCOUNT]);
    await (await run.connect(target, id)).close();

    await until("both events arrive", () => count >= 2, run.timeoutMillis);
    await awaitReports(run, [SYSTEM_ACCOUNT]);
    return true;
  },

  /** A server sends its statistics to their usual subject at once, or within a second. */
  async "server statistics"(run: Run, { client, target }: Roles): Promise<boolean> {
    const admin = await run.admin(target.server, SYSTEM_ACCOUNT);
    const serverId = admin.info!.server_id;
    const reply = `$SYS.SERVER.${serverId}.STATSZ`;
    const reports: Report[] = [];
    await run.subscribe({ client, subject: reply }, (message) => reports.push(message.json()));
    await run.awaitInterest([SYSTEM_ACCOUNT]);
    admin.publish(`$SYS.REQ.SERVER.${serverId}.STATSZ`, "", { reply });
    const { server } = await until("the statistics arrive", () => reports[0], run.timeoutMillis + 1_000);
    run.observe("statistics", serverOf(server));
    return true;
  },
};

function serverOf(server: Report["server"]) {
  return { name: server?.name, cluster: server?.cluster, domain: server?.domain };
}

/** Returns the responses of all servers to a request. */
async function ask(run: Run, client: Client, subject: string, id: string): Promise<Report[]> {
  const responses: Msg[] = [];
  const reply = `_INBOX.${id}`;
  await run.subscribe({ client, subject: reply }, (message) => responses.push(message));
  const accounts = [...new Set([client.account, SYSTEM_ACCOUNT])];
  await run.awaitInterest(accounts);
  (await run.client(client)).publish(subject, "", { reply });
  await run.awaitMessages(accounts);
  await awaitReports(run, accounts.toReversed());
  for (const { headers } of responses) if (headers?.code) run.observe(subject, `status ${headers.code}`);
  return responses.filter(({ headers }) => !headers?.code).map((response) => response.json());
}

/** Waits until the servers have handled their earlier requests. A nats-server has two queues for them, and
 *  one for all that it sends. */
async function awaitReports(run: Run, accounts: readonly string[]): Promise<void> {
  const drain = async (server: string): Promise<void> => {
    const admin = await run.admin(server, SYSTEM_ACCOUNT);
    for (const endpoint of ["STATSZ", "LEAFZ"])
      await admin.request(`$SYS.REQ.SERVER.${admin.info!.server_id}.${endpoint}`, "", { timeout: 30_000 });
  };
  await Promise.all(run.plan.sites.flatMap(serversOf).map(drain));
  await run.awaitMessages(accounts);
}
