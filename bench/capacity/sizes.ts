// The deployments of the suite. Each is large in one respect.

import { grouped } from "../../src/monitoring/api/format.ts";

export interface Size {
  readonly name: string;
  readonly accounts: number;
  /** With the measured one. */
  readonly regions: number;
  /** Connections in the measured region. They take the accounts in turn. */
  readonly near: number;
  readonly areLeafNodes: boolean;
  /** Clients in all other regions together. They take the accounts and the regions in turn. */
  readonly far: number;
  /** Subscriptions of each connection. */
  readonly subjects: number;
}

const SMALL = { accounts: 1, regions: 2, near: 1, areLeafNodes: false, far: 1, subjects: 1 };

/** `divisor` makes all of them smaller. */
export function sizes(divisor: number): Size[] {
  const size = (full: number, unit: string, parts: (count: number) => Partial<Size>): Size => {
    const count = full / divisor;
    return { name: `${grouped(count)} ${unit}`, ...SMALL, ...parts(count) };
  };
  return [
    size(1_000_000, "subscriptions", (count) => ({ near: 100, far: 100, subjects: count / 100 })),
    size(10_000, "leaf nodes", (near) => ({ near, areLeafNodes: true })),
    size(1_000, "accounts", (count) => ({ accounts: count, near: count, far: count, subjects: 10 })),
    size(50, "regions", (regions) => ({ regions, far: regions - 1, subjects: 1_000 })),
  ];
}
