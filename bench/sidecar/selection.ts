// What a run of the sidecar suite measures, from the command line.

import { parse } from "yaml";
import type { SuiteOptions } from "../lib/report.ts";
import { isthmus, natsServer, titleOf } from "../lib/systems.ts";
import { MIXES, type Mix, VARIANTS, type Variant } from "./mixes.ts";
import type { Middle } from "./path.ts";
import type { Method } from "./rounds.ts";

export const SIDECAR_HELP = `options of the suite sidecar
  --mix A,B         ${Object.keys(MIXES).slice(0, 9).join(", ")},
                    ${Object.keys(MIXES).slice(9).join(", ")}
  --variant A,B     default, off (no compression), clear (nor TLS), far (150 ms);
                    with --mix the default is default,off
  --system NAME     only isthmus, or only nats
  --rounds N        rounds of each system (default 5)
  --seconds N       duration of a round (default 1)
  --rate N          publications a second, instead of the mix's own rate
  --set YAML        keys for the sidecars' configuration, such as 'fast_path: false'
  --isthmus PATH    another source tree or executable; repeat it to compare several in one run
  --env NAME=VALUE  for the processes of Isthmus, such as BUN_OPTIONS='--cpu-prof --cpu-prof-dir=/tmp/p'
  --markdown        prints the tables as Markdown`;

export interface Selection {
  readonly variants: readonly { readonly variant: Variant; readonly mixes: readonly Mix[] }[];
  readonly middles: readonly Middle[];
  readonly method: Method;
}

/** Throws for an unknown name or a bad number, and says what is accepted. */
export function selectionOf(options: SuiteOptions): Selection {
  const { mix, variant = mix === undefined ? Object.keys(VARIANTS).join() : "default,off" } = options;
  const rate = options.rate === undefined ? undefined : positive("--rate", options.rate);
  const variants = named<Variant>("--variant", VARIANTS, variant).map((one) => ({
    variant: one,
    mixes: named<Mix>("--mix", MIXES, mix ?? one.mixes.join()).map((each) => atRate(each, rate)),
  }));
  const method = {
    rounds: Math.ceil(positive("--rounds", options.rounds ?? "5")),
    millis: 1_000 * positive("--seconds", options.seconds ?? "1"),
  };
  return { variants, middles: middlesOf(options), method };
}

function middlesOf({ isthmus: paths, env, set, system = "nats,isthmus" }: SuiteOptions): Middle[] {
  const nats = natsServer();
  const ours = (paths.length === 0 ? [undefined] : paths).map((path): Middle => {
    const program = isthmus(path, env);
    const [title, importer] = [titleOf(program), isthmus(path).command];
    return { title, isNats: false, command: program.command, importer, keys: parse(set ?? "{}") };
  });
  const theirs = { ...ours[0]!, title: titleOf(nats), isNats: true, command: nats.command, keys: {} };
  return named("--system", { nats: [theirs], isthmus: ours }, system).flat();
}

function atRate(mix: Mix, perSecond: number | undefined): Mix {
  if (perSecond === undefined || !/, (flat out|[\d,]+\/s)$/.test(mix.title)) return mix;
  const title = mix.title.replace(/(flat out|[\d,]+\/s)$/, `${perSecond.toLocaleString("en-US")}/s`);
  return { ...mix, title, traffic: { ...mix.traffic, perSecond } };
}

function named<T>(option: string, all: Readonly<Record<string, T>>, names: string): T[] {
  return names.split(",").map((name) => {
    if (Object.hasOwn(all, name)) return all[name]!;
    throw new Error(`${option}: there is no "${name}"; there are ${Object.keys(all).join(", ")}`);
  });
}

function positive(option: string, text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new Error(`${option}: expected a number above 0, got "${text}"`);
}
