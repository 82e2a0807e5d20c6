import {
  type Alias,
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  type Pair,
  type ParsedNode,
  type YAMLMap,
} from "yaml";
import { DEPTH_MESSAGE, YAML_LIMITS } from "./limits.ts";
import { scalarText } from "./scalar-text.ts";

/** Characters counted for each node besides its text: about its punctuation and indentation. */
const NODE_CHARACTERS = 4;

type Entry = Pair<ParsedNode, ParsedNode | null>;

/** An alias or merge key that cannot be expanded. */
export class ExpansionError extends Error {
  readonly offset: number;
  readonly code: "syntax" | "depth" | "size";

  constructor(node: ParsedNode, message: string, code: ExpansionError["code"] = "syntax") {
    super(message);
    this.offset = node.range[0];
    this.code = code;
  }
}

interface Anchor {
  readonly node: ParsedNode;
  /** Characters of the node with its aliases expanded. Undefined while the walk is inside it. */
  size?: number;
}

/**
 * Replaces aliases by the nodes that they refer to, and merge keys by their entries, in one pass.
 * The library's `Alias.resolve` searches the whole document for each alias, which is quadratic.
 */
export class AliasExpander {
  /** Keys that occur twice in one map. */
  readonly duplicateKeys: ParsedNode[] = [];
  readonly #anchors = new Map<string, Anchor>();
  /** Levels of nesting in each expanded map and list. */
  readonly #depths = new Map<unknown, number>();
  readonly #limit: number;
  #size = 0;
  #added = 0;

  /** `length` is the number of characters of the document. */
  constructor(length: number) {
    this.#limit = Math.min(YAML_LIMITS.aliasCharacters, YAML_LIMITS.aliasFactor * length);
  }

  /** Expands a node in place and returns it, or the target of an alias. Throws ExpansionError. */
  expand(node: ParsedNode): ParsedNode {
    if (isAlias(node)) return this.#resolve(node);
    const start = this.#size;
    const anchor: Anchor = { node };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, anchor);
    this.#size += NODE_CHARACTERS + (scalarText(node)?.length ?? 0);
    if (isMap(node)) {
      this.#expandMap(node);
      this.#checkDepth(
        node,
        node.items.flatMap(({ key, value }) => [key, value]),
      );
    } else if (isSeq(node)) {
      // The tags `!!pairs` and `!!omap` put pairs into a list.
      if (node.items.some(isPair))
        throw new ExpansionError(node, "remove the tag (such as !!pairs) from this YAML list");
      node.items = node.items.map((item) => this.expand(item));
      this.#checkDepth(node, node.items);
    }
    anchor.size = this.#size - start;
    return node;
  }

  /** Aliases can nest a document deeper than its text, which would overflow a reader's stack. */
  #checkDepth(node: ParsedNode, children: readonly unknown[]): void {
    let depth = 1;
    for (const child of children) depth = Math.max(depth, (this.#depths.get(child) ?? 0) + 1);
    if (this.#added > 0 && depth > YAML_LIMITS.depth) {
      throw new ExpansionError(node, DEPTH_MESSAGE, "depth");
    }
    this.#depths.set(node, depth);
  }

  #resolve(alias: Alias.Parsed): ParsedNode {
    const { source: name } = alias;
    const anchor = this.#anchors.get(name);
    if (anchor === undefined) {
      const message = name.startsWith(".")
        ? `a bare * starts an alias; write "*${name}" in quotes`
        : `alias *${name} has no anchor &${name} above it in the same document`;
      throw new ExpansionError(alias, message);
    }
    if (anchor.size === undefined) {
      throw new ExpansionError(alias, `alias *${name} is inside its own anchor`);
    }
    this.#size += anchor.size;
    this.#added += anchor.size;
    if (this.#added > this.#limit) {
      const message =
        `aliases add more than ${this.#limit} characters; the limit is ` +
        `${YAML_LIMITS.aliasFactor} times the document's size, up to 1 MiB`;
      throw new ExpansionError(alias, message, "size");
    }
    return anchor.node;
  }

  #expandMap(map: YAMLMap.Parsed): void {
    const keys = new Set<string | undefined>();
    let merge: Entry | undefined;
    for (const entry of map.items) {
      entry.key = this.expand(entry.key);
      entry.value = entry.value && this.expand(entry.value);
      const key = scalarText(entry.key);
      if (key !== undefined && keys.has(key)) this.duplicateKeys.push(entry.key);
      keys.add(key);
      if (!isMerge(entry)) continue;
      if (merge !== undefined) {
        throw new ExpansionError(entry.key, "a map can have one merge key; write <<: [*a, *b]");
      }
      merge = entry;
    }
    if (merge === undefined) return;
    const merged = mergedEntries(merge, keys);
    map.items = map.items.flatMap((entry) => (entry === merge ? merged : [entry]));
  }
}

/** With a scalar value, `<<` is an ordinary key: stored documents may use it as the name of a tag. */
function isMerge({ key, value }: Entry): boolean {
  const isMergeKey = isScalar(key) && key.type === "PLAIN" && key.source === "<<";
  return isMergeKey && (isMap(value) || isSeq(value));
}

/** A map's own keys win, then those of the earlier map (https://yaml.org/type/merge.html). */
function mergedEntries({ key, value }: Entry, taken: Set<string | undefined>): Entry[] {
  const sources: readonly unknown[] = isSeq(value) ? value.items : [value];
  return sources.flatMap((source) => {
    if (!isMap<ParsedNode, ParsedNode | null>(source)) {
      throw new ExpansionError(key, "the merge key << takes a map or a list of maps");
    }
    const entries = source.items.filter((entry) => !taken.has(scalarText(entry.key)));
    for (const entry of entries) taken.add(scalarText(entry.key));
    return entries;
  });
}
