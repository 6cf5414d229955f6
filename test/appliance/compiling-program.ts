// Makes the engine compile, and prints which of its threads then have a lower priority than at the start.

import { readdirSync, readFileSync } from "node:fs";
import { getPriority } from "node:os";
import { keepCompilersLow } from "../../src/appliance/compiler-priority.ts";

const before = getPriority();
keepCompilersLow();
let sum = 0;
for (let i = 0; i < 1e7; i++) sum += i % 7;
await Bun.sleep(1_100);
const isLowered = (id: number): boolean => getPriority(id) > before;
const isCompiler = (id: number): boolean => /^JIT/.test(readFileSync(`/proc/self/task/${id}/comm`, "utf8"));
const compilers = new Set(readdirSync("/proc/self/task").map(Number).filter(isCompiler).map(isLowered));
console.log(JSON.stringify({ sum, main: isLowered(process.pid), compilers: [...compilers] }));
