// Exports the code that only a router needs. It is loaded on demand, because it would cost a tunnel megabytes
// of memory.

export { startSystemAccount } from "../monitoring/system-account/service.ts";
export { wouldInterrupt } from "../server/interruptions.ts";
export { Core } from "../server/router-core.ts";
export { logMachineWarnings } from "./machine-warnings.ts";
