// Declares the `permissions` block, which limits the subjects that a user may publish and subscribe to.

import { allowedResponses, publishWithResponses } from "../../access/jwt/rights.ts";
import type { Permission } from "../../access/permissions/permission.ts";
import type { AllowedResponses } from "../../access/permissions/response-permissions.ts";
import { count, duration, flag, subject, subjectOrGroup, subjects } from "../schema/kinds.ts";
import { block, choice, key, list, type ValueOf } from "../schema/schema.ts";

const WANTS = "a subject, a list of subjects, or allow and deny";

export function rule(one: ReturnType<typeof subject>) {
  return choice(
    [
      one,
      list(one, "a list of subjects", '["orders.>"]'),
      block({
        allow: key(subjects(one), "Allowed subjects (default: all)."),
        deny: key(subjects(one), "Denied subjects. deny wins over allow."),
      }),
    ],
    { wants: WANTS, example: '{allow: ["orders.>"]}' },
  );
}

const RESPONSES = choice(
  [
    flag(),
    block({
      max: key(
        count("answers", { min: -1, max: 2 ** 31 - 1 }),
        "Maximum number of replies to one request; -1 means no limit.",
        { default: 1, aliases: ["max_msgs", "max_messages", "max_responses"] },
      ),
      expires: key(
        duration({ min: 1, max: 86_400_000 }),
        "Time after the request in which replies are allowed.",
        { default: "2m", aliases: ["expiration", "ttl"] },
      ),
    }),
  ],
  { wants: "true, or max and expires", example: "true" },
);

export const PERMISSIONS = block({
  publish: key(
    rule(subject()),
    "Subjects the user may publish to. For a leaf node: what it may send to this server.",
    { aliases: ["pub", "import"] },
  ),
  subscribe: key(
    rule(subjectOrGroup()),
    'Subjects the user may subscribe to, or a leaf node may receive. "orders.> workers" names a queue group.',
    { aliases: ["sub", "export"] },
  ),
  allow_responses: key(
    RESPONSES,
    "Lets the user reply to requests. The user may then publish only replies and what publish.allow lists.",
    {
      aliases: ["allow_response", "publish_allow_responses"],
    },
  ),
});

export type PermissionsSettings = ValueOf<typeof PERMISSIONS>;

type RuleSettings = ValueOf<ReturnType<typeof rule>>;

/** A user's validated permissions. An entry in `subscribe` may include a queue group. */
export interface PermissionsConfiguration {
  readonly publish: Permission;
  readonly subscribe: Permission;
  /** If this is absent, replies need the publish permission like any other message. */
  readonly responses?: AllowedResponses;
}

/** Normalizes a key that takes a string or a list of strings to a list. */
export function listOf(written: string | readonly string[] | undefined): readonly string[] {
  if (written === undefined) return [];
  return typeof written === "string" ? [written] : written;
}

export function permissionsOf(written: PermissionsSettings | undefined): PermissionsConfiguration | null {
  if (written === undefined) return null;
  const responses = responsesOf(written.allow_responses);
  const publish = ruleOf(written.publish);
  return {
    publish: responses === null ? publish : publishWithResponses(publish),
    subscribe: ruleOf(written.subscribe),
    ...(responses === null ? {} : { responses }),
  };
}

function responsesOf(written: PermissionsSettings["allow_responses"]): AllowedResponses | null {
  if (written === undefined || written === false) return null;
  return written === true ? allowedResponses(0, 0) : allowedResponses(written.max, written.expires);
}

/**
 * Converts a rule. Subjects written without `allow` or `deny` form the allow list; an empty list allows
 * everything.
 */
export function ruleOf(written: RuleSettings | undefined): Permission {
  const { allow, deny } = isBlock(written) ? written : { allow: written, deny: undefined };
  const allowed = listOf(allow);
  return { allow: allowed.length === 0 ? null : allowed, deny: listOf(deny) };
}

function isBlock(written: RuleSettings | undefined): written is RuleBlock {
  return typeof written === "object" && !Array.isArray(written);
}

type RuleBlock = Exclude<RuleSettings, string | string[]>;
