// The folders of src in layers, highest first. src/README.md says what each one holds.

/** A higher layer may import a lower one; folders of one layer never import each other. */
const LAYERS: string[][] = [
  ["main.ts"],
  ["cli"],
  ["systemd"],
  ["survey"],
  ["load"],
  ["demo"],
  ["dashboard"],
  ["appliance"],
  ["monitoring"],
  ["estate"],
  ["status"],
  ["monitoring-api"],
  ["config"],
  ["net"],
  ["server"],
  ["tunnel"],
  ["sidecar"],
  ["routing"],
  ["sessions/client", "sessions/gateway", "sessions/leaf", "sessions/route"],
  ["sessions/gateway-common"],
  ["sessions/dialing", "sessions/inter-server"],
  ["sessions/common"],
  ["wan"],
  ["sending"],
  ["border"],
  ["interest"],
  ["accounts"],
  ["protocol"],
  ["lib"],
];

/** The folder of a path from the top of the repository: "protocol" for src/protocol/op.ts. */
export function folderOf(path: string): string {
  const [, first = "", second = ""] = path.split("/");
  return first === "sessions" ? `${first}/${second}` : first;
}

/** 0 for the highest layer; -1 for a folder that no layer has. */
export function layerOf(folder: string): number {
  return LAYERS.findIndex((folders) => folders.includes(folder));
}
