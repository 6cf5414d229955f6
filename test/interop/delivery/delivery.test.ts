// The contract of delivery on each link of delivery/links.ts.

import { setDefaultTimeout } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import { keepsContract } from "./contract.ts";
import { LINKS } from "./links.ts";

setDefaultTimeout(60_000);
guardProcesses();

for (const link of LINKS) keepsContract(link);
