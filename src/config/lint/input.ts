// The configuration as the lint rules see it.

import type { Settings } from "../blocks/config.ts";
import type { ConfiguredListener } from "../blocks/listeners.ts";
import type { OperatorConfiguration } from "../blocks/operator.ts";
import type { Locations } from "../schema/diagnostic.ts";

/** The input to every check. */
export interface LintInput {
  readonly settings: Settings;
  readonly operator: OperatorConfiguration | null;
  readonly listeners: readonly ConfiguredListener[];
  readonly locations: Locations;
}
