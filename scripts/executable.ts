// Compiles dist/isthmus for this machine, for `npm start`. `bun run build` writes all files of a release.

import { join } from "node:path";
import { compileExecutable } from "../packaging/executable.ts";

await compileExecutable({ outfile: join(import.meta.dir, "../dist/isthmus") });
