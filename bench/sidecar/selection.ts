// What a run of the sidecar suite measures, from the command line.

import { parse } from "yaml";
import { checkOnly, positive, type SuiteOptions } from "../lib/report.ts";
import { isthmus, natsServer, tunedNatsServer, withJitLog } from "../lib/systems.ts";
import { warmUpMillisOf } from "../lib/warm-up.ts";
import { MIXES, type Mix, VARIANTS, type Variant } from "./mixes.ts";
import type { Middle } from "./path.ts";
import type { Method } from "./rounds.ts";

export interface Selection {
  readonly variants: readonly { readonly variant: Variant; readonly mixes: readonly Mix[] }[];
  readonly middles: readonly Middle[];
  readonly method: Method;
  readonly warmUpMillisMax: number;
}

/** Throws for an unknown name or a bad number, and says what is accepted. */
export function selectionOf(options: SuiteOptions): Selection {
  const { quick, mix } = options;
  const usual = quick ? "default" : mix !== undefined ? "default,off" : Object.keys(VARIANTS).join();
  const rate = options.rate === undefined ? undefined : positive("--rate", options.rate);
  const variants = named<Variant>("--variant", VARIANTS, options.variant ?? usual).map((variant) => {
    const names = mix ?? ((quick && variant.quickMixes) || variant.mixes).join();
    const mixes = named<Mix>("--mix", MIXES, names).map((each) => atRate(each, rate));
    return { variant, mixes: mixes.filter(({ title }) => title.includes(options.only)) };
  });
  const method = {
    rounds: Math.ceil(positive("--rounds", options.rounds ?? (quick ? "3" : "5"))),
    millis: 1_000 * positive("--seconds", options.seconds ?? (quick ? "0.7" : "1")),
  };
  checkOnly(
    Object.values(MIXES).map((each) => atRate(each, rate).title),
    options.only,
  );
  return {
    variants: variants.filter(({ mixes }) => mixes.length > 0),
    middles: middlesOf(options),
    method,
    warmUpMillisMax: warmUpMillisOf(options),
  };
}

function middlesOf({ isthmus: paths, env, set, system = "gateways,nats,isthmus" }: SuiteOptions): Middle[] {
  const ours = (paths.length === 0 ? [undefined] : paths).map(
    (path): Middle => ({
      ...withJitLog(isthmus(path, env)),
      // Two executables often have the same version and file name.
      ...(paths.length > 1 && { title: path! }),
      importer: isthmus(path).command,
      keys: parse(set ?? "{}"),
    }),
  );
  const nats: Middle = { ...ours[0]!, ...tunedNatsServer(), title: "nats-server as sidecar", keys: {} };
  const gateways: Middle = { ...nats, ...natsServer(), title: "plain gateways", isPlain: true };
  return named("--system", { gateways: [gateways], nats: [nats], isthmus: ours }, system).flat();
}

function atRate(mix: Mix, perSecond: number | undefined): Mix {
  if (perSecond === undefined || !/, (max\. rate|[\d,]+\/s)$/.test(mix.title)) return mix;
  const title = mix.title.replace(/(max\. rate|[\d,]+\/s)$/, `${perSecond.toLocaleString("en-US")}/s`);
  return { ...mix, title, traffic: { ...mix.traffic, perSecond } };
}

function named<T>(option: string, all: Readonly<Record<string, T>>, names: string): T[] {
  return names.split(",").map((name) => {
    if (Object.hasOwn(all, name)) return all[name]!;
    throw new Error(`${option}: there is no "${name}"; there are ${Object.keys(all).join(", ")}`);
  });
}
