// Runs in an Isthmus server. At SIGWINCH it collects the garbage, and prints the number of objects by class.

interface Snapshot {
  readonly snapshot: { readonly meta: { readonly node_fields: string[]; readonly node_types: [string[]] } };
  readonly nodes: number[];
  readonly strings: string[];
}

process.on("SIGWINCH", () => {
  const { snapshot, nodes, strings } = JSON.parse(Bun.generateHeapSnapshot("v8")) as Snapshot;
  const { node_fields: fields, node_types: types } = snapshot.meta;
  const [type, name] = [fields.indexOf("type"), fields.indexOf("name")];
  const counts = new Map<string, number>();
  for (let at = 0; at < nodes.length; at += fields.length) {
    const className = strings[nodes[at + name]!]!;
    if (types[0][nodes[at + type]!] === "object") counts.set(className, (counts.get(className) ?? 0) + 1);
  }
  process.stderr.write(`census: ${JSON.stringify(Object.fromEntries(counts))}\n`);
});
