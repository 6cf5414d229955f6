// Checks that the types refuse a session of the wrong kind. The check is done by `tsc`, which fails if a line
// below `@ts-expect-error` has no error. The calls are never made.

import { expectTypeOf, test } from "bun:test";
import type { SessionCore } from "../../src/connection/session/core.ts";
import type { LineReader } from "../../src/protocol/line-reader.ts";
import type { ClientSession } from "../../src/router/client/session.ts";
import type { GatewayInbound } from "../../src/router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../src/router/gateway/outbound.ts";
import type { LeafSession } from "../../src/router/leaf/session.ts";
import type { RouteSession } from "../../src/router/route/session.ts";

interface Sessions {
  readonly client: ClientSession;
  readonly inbound: GatewayInbound;
  readonly outbound: GatewayOutbound;
  readonly leaf: LeafSession;
  readonly route: RouteSession;
}

test("a session cannot forward a message as another kind of sender", () => {
  expectTypeOf(({ forwarder, fastPath }: SessionCore, from: Sessions, input: LineReader) => {
    // @ts-expect-error A leaf node is not a gateway.
    forwarder.fromGateway(from.leaf, 0);
    // @ts-expect-error Only the inbound connection of a gateway sends messages.
    forwarder.fromGateway(from.outbound, 0);
    // @ts-expect-error A gateway is not a client.
    forwarder.fromClient(from.inbound, 0);
    // @ts-expect-error A client is not a leaf node.
    forwarder.fromLeaf(from.client, 0);
    // @ts-expect-error A leaf node is not a gateway.
    fastPath?.fromGateway(from.leaf, 1, input, 0);
    // @ts-expect-error A leaf node is not a client.
    fastPath?.fromClient(from.leaf, input, 0);
    // @ts-expect-error A route is not a leaf node.
    fastPath?.fromLeaf(from.route, input, 0);
  }).toBeFunction();
});

test("a session cannot ask for the interest that another kind of peer may see", () => {
  expectTypeOf(({ interest }: SessionCore, { leaf, route }: Sessions) => {
    // @ts-expect-error A route is not a leaf node.
    interest.weightFor(route, 1, 0);
    // @ts-expect-error A leaf node is not a route.
    interest.advertiseToRoute(leaf, 1, 0, () => {});
  }).toBeFunction();
});
