// The process of the sidecar suite that runs inside the path's network: the load, and HTTP for the suite.

import { answer } from "../lib/worker.ts";
import { Load, type RoundPlan, type Setup } from "./load.ts";

export type Question =
  | { readonly ask: "connect"; readonly setup: Setup }
  | { readonly ask: "round"; readonly plan: RoundPlan }
  | { readonly ask: "varz"; readonly port: number };

let load: Load;

answer<Question>(async (question) => {
  if (question.ask === "round") return await load.round(question.plan);
  if (question.ask === "varz") return await (await fetch(`http://127.0.0.1:${question.port}/varz`)).json();
  load = await Load.connect(question.setup);
  return null;
});
