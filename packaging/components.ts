// Lists a release's components and their licences as a CycloneDX software bill of materials. Source:
// https://cyclonedx.org/docs/1.6/json/

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dir, "..");

interface Package {
  readonly name: string;
  readonly version: string;
  readonly license: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

interface Component {
  readonly type: string;
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  readonly licenses: readonly object[];
}

/** Bun's licence page. It also covers JavaScriptCore and the other libraries that Bun bundles. */
const BUN_LICENSES = "https://github.com/oven-sh/bun/blob/main/LICENSE.md";

const read = (folder: string): Package =>
  JSON.parse(readFileSync(join(ROOT, folder, "package.json"), "utf8")) as Package;

export function componentList(): object {
  const isthmus = read(".");
  const { version: bunVersion } = read("node_modules/bun");
  const engine = {
    type: "library",
    name: "JavaScriptCore",
    version: `in Bun ${bunVersion}`,
    licenses: [{ license: { id: "LGPL-2.0-or-later", url: BUN_LICENSES } }],
  };
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: { ...componentOf(isthmus, "."), type: "application" } },
    components: [...dependenciesOf(isthmus), engine],
  };
}

/** Returns a package's direct and transitive runtime dependencies. */
function dependenciesOf(of: Package, seen = new Set<string>()): Component[] {
  return Object.keys(of.dependencies ?? {}).flatMap((name) => {
    if (seen.has(name)) return [];
    seen.add(name);
    const folder = join("node_modules", name);
    const found = read(folder);
    return [componentOf(found, folder), ...dependenciesOf(found, seen)];
  });
}

function componentOf({ name, version, license }: Package, folder: string): Component {
  const file = join(ROOT, folder, "LICENSE");
  const ids = license.replaceAll(/[()]/g, "").split(" AND ");
  const url = name === "bun" ? BUN_LICENSES : `https://spdx.org/licenses/${ids[0]}.html`;
  const text = existsSync(file) ? { text: { content: readFileSync(file, "utf8") } } : { url };
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  return { type: "library", name, version, purl, licenses: ids.map((id) => ({ license: { id, ...text } })) };
}
