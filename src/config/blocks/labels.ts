// Declares `server_tags` and `server_metadata`. Monitoring shows these labels, and tools use them to select
// servers.

import { PRODUCT_VERSION } from "../../lib/version.ts";
import { key, listOrOne, scalar, table, type ValuesOf } from "../schema/schema.ts";

/** A label may be any string, even an empty one, as in nats-server. */
const LABEL = scalar(["string"], { wants: "a text", example: '"az:1"' }, (value) => ({ value }));

export const LABELS = {
  server_tags: key(
    listOrOne(LABEL, "a list of tags", '["az:1"]'),
    "Tags that are shown in /varz and in the system account. System requests can filter servers by tag.",
  ),
  server_metadata: key(
    table(LABEL, { wants: "a block with a text for each name", example: "{team: platform}" }),
    "Key-value pairs in /varz and in the system account. Isthmus itself sets product and product_version.",
  ),
};

export function buildLabels({ server_tags = [], server_metadata = {} }: ValuesOf<typeof LABELS>) {
  const tags = server_tags.map((tag) => tag.trim().toLowerCase()).filter((tag) => tag !== "");
  return {
    /** The tags in lower case, without duplicates. Source: nats-io/jwt, TagList.Add. */
    tags: [...new Set(tags)],
    /** Includes the product name and version, by which tools recognize Isthmus. */
    metadata: { ...server_metadata, product: "isthmus", product_version: PRODUCT_VERSION },
  };
}
