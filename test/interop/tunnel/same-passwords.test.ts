// A super-cluster with passwords is the same behind tunnels.

import { guardProcesses } from "../../lab/process.ts";
import { describeSame } from "./same/suite.ts";

guardProcesses();

for (const kind of ["2.15", "2.10"] as const) describeSame({ kind, hasOperator: false });
