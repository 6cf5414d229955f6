// The rooms of src in layers, highest first, with what each is for.

export interface Layer {
  readonly rooms: readonly string[];
  readonly is: string;
}

/** A higher layer may import a lower one; rooms of one layer never import each other. */
export const LAYERS: readonly Layer[] = [
  { rooms: ["main.ts"], is: "Turns arguments into a command." },
  { rooms: ["cli"], is: "What a person types: commands and flags." },
  {
    rooms: ["dashboard"],
    is: "What a person sees in the browser. The monitoring port serves it; it imports nothing of the server.",
  },
  {
    rooms: ["appliance"],
    is: "One running process: it joins the server with sockets, configuration and monitoring; start, reload, stop.",
  },
  { rooms: ["monitoring"], is: "/varz to /metrics, the system account and the admin API." },
  {
    rooms: ["documents"],
    is: "The shapes of the monitoring documents, and what the command line and the dashboard make of them. It imports only `lib/region-name.ts`.",
  },
  { rooms: ["config"], is: "YAML or nats.conf to one typed configuration; check, plan and import." },
  { rooms: ["net"], is: "Sockets, TLS, WebSocket and timers; `net/linux` has what only Linux offers." },
  {
    rooms: ["server"],
    is: "A whole server without its sockets: tests and the simulation drive it directly.",
  },
  {
    rooms: ["routing"],
    is: "Who gets a message, and how it is written; `routing/fast-path` does it in compiled code.",
  },
  {
    rooms: ["sessions/client", "sessions/gateway", "sessions/leaf", "sessions/route"],
    is: "One protocol conversation a connection. Sessions do no I/O.",
  },
  { rooms: ["sessions/common"], is: "What all sessions share: output, heartbeat, close reasons." },
  { rooms: ["region"], is: "Which server of a region is active: the election, its beats and marks. No I/O." },
  { rooms: ["interest"], is: "Who wants which subject; its store is compiled code." },
  { rooms: ["accounts"], is: "Who may log in and what a login may do: users, permissions, JWTs." },
  { rooms: ["protocol"], is: "Bytes to frames and back: the NATS protocols, subjects and S2." },
  { rooms: ["lib"], is: "Bytes, clock, errors and limits. Nothing here knows of NATS." },
];

/** The room of a path from the top of the repository: "protocol" for src/protocol/op.ts. */
export function roomOf(path: string): string {
  const [, first = "", second = ""] = path.split("/");
  return first === "sessions" ? `${first}/${second}` : first;
}

/** 0 for the highest layer; -1 for a room that no layer has. */
export function layerOf(room: string): number {
  return LAYERS.findIndex(({ rooms }) => rooms.includes(room));
}
