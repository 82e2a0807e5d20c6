/** The parts of V8's heap snapshot format that are needed here. Nodes and edges are flat tables. */
export interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: {
      readonly node_fields: readonly string[];
      readonly node_types: readonly [readonly string[]];
      readonly edge_fields: readonly string[];
      readonly edge_types: readonly [readonly string[]];
    };
  };
  readonly nodes: readonly number[];
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

export const CODE = "(compiled code and object shapes)";
export const WEAK_TABLES = "(tables of WeakMaps)";
const OTHER = "(Node and module variables)";

/** V8 keeps these lists and wrappers for optimized code. */
const COMPILER_DATA = /^system \/ (WeakArrayList|ProtectedFixedArray|SharedFunctionInfoWrapper)/;

/**
 * Sums the live bytes by retainer: the last `Class.#field` on the shortest path from the roots. An
 * object that several fields share counts once, so the figures add up to the whole heap.
 */
export function bytesByRetainer(heap: HeapSnapshot): Map<string, number> {
  const { node_fields, node_types, edge_fields, edge_types } = heap.snapshot.meta;
  const node = columns(heap.nodes, node_fields);
  const edge = columns(heap.edges, edge_fields);
  const count = heap.nodes.length / node_fields.length;
  const firstEdges = [0];
  for (let at = 0; at < count; at += 1) {
    firstEdges.push((firstEdges[at] ?? 0) + node(at, "edge_count"));
  }
  const bytes = new Map<string, number>();
  // A map's iterator also visits the entries added meanwhile, which makes this a breadth-first search.
  const retainers = new Map([[0, OTHER]]);
  for (const [at, retainer] of retainers) {
    const type = node_types[0][node(at, "type")];
    const owner = heap.strings[node(at, "name")];
    const isCode = type === "code" || type === "object shape" || COMPILER_DATA.test(owner ?? "");
    const row = isCode ? CODE : retainer;
    bytes.set(row, (bytes.get(row) ?? 0) + node(at, "self_size"));
    // These tables keep nothing alive. A WeakMap's value is also linked from its key, which does.
    if (retainer === WEAK_TABLES || owner === "(Internalized strings)") continue;
    for (let link = firstEdges[at] ?? 0; link < (firstEdges[at + 1] ?? 0); link += 1) {
      const kind = edge_types[0][edge(link, "type")];
      const target = edge(link, "to_node") / node_fields.length;
      if (kind === "weak" || retainers.has(target)) continue;
      const field = kind === "property" ? heap.strings[edge(link, "name_or_index")] : undefined;
      const isWeakTable = owner === "WeakMap" && node_types[0][node(target, "type")] === "array";
      if (isWeakTable) retainers.set(target, WEAK_TABLES);
      else retainers.set(target, field?.startsWith("#") ? `${owner}.${field}` : retainer);
    }
  }
  return bytes;
}

function columns(
  table: readonly number[],
  fields: readonly string[],
): (row: number, field: string) => number {
  return (row, field) => table[row * fields.length + fields.indexOf(field)] ?? 0;
}
