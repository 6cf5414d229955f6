// What the server needs only as a router. It is loaded on demand, because the code alone would cost a tunnel
// megabytes of memory.

export { startSystemAccount } from "../monitoring/system-account/service.ts";
export { wouldInterrupt } from "../server/interruptions.ts";
export { Core } from "../server/router-core.ts";
export { logMachineWarnings } from "./machine-warnings.ts";
