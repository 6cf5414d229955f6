// Types for the keys that one configuration block reads from other blocks, such as `max_pending` in
// `gateway`. A block cannot import the complete type `Settings`, because `Settings` is derived from all
// blocks and the import would be circular. So these keys are declared a second time here.
// test/config/other-blocks.ts makes tsc check that each of them also exists in `Settings`.

import type { HostAndPort } from "./listener.ts";

/** A block in which each key may be absent. */
export type Optional<Block> = { readonly [Key in keyof Block]?: Block[Key] | undefined };

/**
 * The type of the settings that the functions of one block receive. `Own` has the top-level keys that this
 * block defines, with their complete types. All other keys have the reduced types of OtherBlocks.
 */
export type SettingsWith<Own> = Optional<Own> & Omit<OtherBlocks, keyof Own>;

export type OtherBlocks = ServerDefaults &
  Optional<{
    no_auth_user: string;
    tls: MappingTls;
    accounts: string[] | Record<string, object>;
    authorization: Optional<{
      user: string;
      password: string;
      token: string;
      users: object;
      timeout: number;
    }>;
    cluster: HostAndPort;
    jetstream: Optional<{ domain: string }>;
    default_js_domain: Record<string, string>;
    gateway: Optional<{ name: string; tunnel: { readonly system_account: string } }>;
    leafnodes: Optional<{ tls: MappingTls; authorization: LeafLogins; remotes: readonly Hub[] }>;
    websocket: HostAndPort & Optional<{ tls: MappingTls; no_auth_user: string }>;
  }>;

interface ServerDefaults {
  readonly system_account: string;
  readonly max_pending: number;
  readonly max_control_line: number;
  readonly write_deadline: number;
  readonly ping_interval: number;
  readonly ping_max: number;
}

type MappingTls = Optional<{ verify_and_map: boolean }>;

type LeafLogins = Optional<{ user: string; password: string; nkey: string; account: string; users: object }>;

type Hub = Optional<{
  account: string;
  credentials: string;
  hub: boolean;
  inspect: boolean;
  disabled: boolean;
}>;
