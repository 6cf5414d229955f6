// Runs the checks that warn about settings that are valid but dangerous.

import type { Settings } from "../blocks/config.ts";
import { listenersOf } from "../blocks/listeners.ts";
import type { OperatorConfiguration } from "../blocks/operator.ts";
import type { Danger, Locations } from "../schema/diagnostic.ts";
import {
  lintClearText,
  lintNoCredentials,
  lintPlainPasswords,
  lintSharedToken,
  lintSystemAccount,
  lintUnverified,
} from "./access.ts";
import { lintAllowLists, lintCutOffResolver, lintStoredMessages } from "./allow-lists.ts";
import type { LintInput } from "./input.ts";
import {
  lintSelfConnections,
  lintSingleUrls,
  lintUnknownGateways,
  lintUnlistedSelf,
  lintUnprovenNames,
  lintUnreachable,
  lintUnreadImports,
} from "./links.ts";
import { lintSubjectFormats } from "./subject-formats.ts";

/** The check for each kind of danger. */
const LINTS: Readonly<Record<Danger, (input: LintInput) => void>> = {
  "clear-text": lintClearText,
  anybody: lintNoCredentials,
  unverified: lintUnverified,
  "unknown-gateways": lintUnknownGateways,
  "unproven-name": lintUnprovenNames,
  "wide-allow-list": lintAllowLists,
  "stored-messages": lintStoredMessages,
  "resolver-cut-off": lintCutOffResolver,
  "subject-format": lintSubjectFormats,
  "own-cluster-unlisted": lintUnlistedSelf,
  oneself: lintSelfConnections,
  unreachable: lintUnreachable,
  "shared-token": lintSharedToken,
  "plain-password": lintPlainPasswords,
  "single-url": lintSingleUrls,
  "imports-unread": lintUnreadImports,
  "system-account": lintSystemAccount,
  "large-payload": lintLargePayload,
};

/** Adds a warning to `locations` for every dangerous setting. The checks look only at the configuration. */
export function lint(settings: Settings, operator: OperatorConfiguration | null, locations: Locations): void {
  const input = { settings, operator, listeners: listenersOf(settings), locations };
  for (const check of Object.values(LINTS)) check(input);
}

/** nats-server also warns above this size. Unit: bytes. Source: MAX_PAYLOAD_MAX_SIZE in server/const.go. */
const LARGE_PAYLOAD_BYTES = 8 * 1024 * 1024;

function lintLargePayload({ settings: { max_payload: bytes }, locations }: LintInput): void {
  if (bytes <= LARGE_PAYLOAD_BYTES) return;
  const message =
    `${bytes} bytes: messages over 8MB delay all others on a link; write 8MB or less, and split ` +
    "large messages";
  locations.danger("large-payload", ["max_payload"], message);
}
