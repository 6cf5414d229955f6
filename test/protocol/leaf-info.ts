import type { LeafInfo } from "../../src/protocol/leaf-documents.ts";

/** The meaning of an INFO without any fields. */
export const SAYS_NOTHING: LeafInfo = {
  serverId: "",
  serverName: "",
  version: "",
  proto: 0,
  headers: false,
  clientId: 0,
  nonce: "",
  urls: null,
  webSocketUrls: [],
  cluster: "",
  compression: null,
  infoOnConnect: false,
  connectInfo: false,
  remoteAccount: "",
  tlsRequired: false,
  tlsVerify: false,
  maxPayload: 0,
  isSystem: false,
  import: null,
  export: null,
  jetStream: false,
  domain: "",
  gateway: "",
  resumableVersion: 0,
};
