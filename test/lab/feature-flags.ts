// Turns on feature flags in the nats-servers of the laboratory. See docs/develop/tests.md.

/** The flags that change subjects. Source: feature_flags.go of nats-server 2.15.4. */
export const SUBJECT_FLAGS = ["js_ack_fc_v2", "js_api_reply_v2"] as const;

/** The flags that every nats-server of the newest release line gets. */
export const FLAGS_OF_RUN: readonly string[] = process.env["NATS_FEATURE_FLAGS"]?.match(/\w+/g) ?? [];

/** Returns a nats-server's configuration, in JSON or in its own format, with these flags turned on. The
 *  test's own settings take precedence: in JSON flag by flag, and otherwise as a whole. */
export function withFlags(config: string, flags: readonly string[]): string {
  if (flags.length === 0) return config;
  const on = Object.fromEntries(flags.map((flag) => [flag, true]));
  if (!config.startsWith("{"))
    return config.includes("feature_flags") ? config : `${config}\nfeature_flags ${JSON.stringify(on)}\n`;
  const keys = JSON.parse(config);
  return `${JSON.stringify({ ...keys, feature_flags: { ...on, ...keys.feature_flags } }, undefined, 2)}\n`;
}
