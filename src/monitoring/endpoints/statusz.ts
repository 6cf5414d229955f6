// /statusz: every region and every problem, as this server knows them.

import { dateOf } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import type { RegionProblem, RegionStatus, Statusz } from "../../monitoring-api/shapes/statusz.ts";
import type { Core } from "../../server/core.ts";
import { regionStates } from "../../server/gateways/region-states.ts";
import { dateText, rttText } from "../common/format.ts";
import { remoteState } from "../common/remote.ts";
import { problemsOf } from "../problems/problems.ts";
import { whyInactive } from "./region.ts";

const NAMED_ACCOUNTS_MAX = 5;

export function statusz(core: Core): Statusz {
  const { serverName } = core.options.client;
  const gateway = core.options.gateway?.identity.gateway ?? "";
  const region = regionOf(gateway);
  const remotes = (core.leafs?.remotes.ofAccounts ?? []).filter(({ state }) => state !== "disabled");
  const report = {
    active: core.pair?.status.active ?? (whyInactive(core) === null ? gateway || serverName : ""),
    standbys: core.pair?.status.standbys ?? 0,
    accounts: remotes.length,
    accounts_up: remotes.filter((each) => ["connected", "standby"].includes(remoteState(each))).length,
  };
  const others = [...regionStates(core)].map(([name, { state }]): RegionStatus => {
    const rtt = core.outbounds.find((each) => regionOf(each.gateway) === name)?.keepalive.rttMillis ?? 0;
    const measured = state === "up" && rtt > 0 ? { rtt: rttText(rtt) } : {};
    return { name, link: state, ...measured, unknown: "it has sent no report" };
  });
  const groups = Map.groupBy(problemsOf(core), ({ kind, code, account, about }) =>
    JSON.stringify(account === undefined ? [kind, about] : [kind, code, null]),
  );
  const problems = [...groups.values()].map((all): RegionProblem => {
    const { account: _, ...first } = all[0]!;
    const accounts = [...new Set(all.flatMap(({ account }) => account ?? []))].sort();
    const named = { accounts: accounts.slice(0, NAMED_ACCOUNTS_MAX), account_count: accounts.length };
    return { region, ...first, servers: [gateway || serverName], reported: false, ...named };
  });
  return {
    now: dateText(dateOf(core.world.clock)),
    server_name: serverName,
    version: PRODUCT_VERSION,
    regions: [{ name: region, link: "own", report }, ...others],
    problems,
  };
}
