import { describeOddCharacter, scalarText } from "@ringwall/text-formats";
import { isMap, isScalar, isSeq, type LineCounter, type ParsedNode } from "yaml";
import type { Finding, FindingRule } from "../finding.ts";
import { adviseOnKey, rightForm, rightFormAt } from "./right-forms.ts";

const TRUE = /^(?:true|yes|on)$/i;
const FALSE = /^(?:false|no|off)$/i;

/** State accumulated while one document is parsed. */
export interface ParseState {
  readonly file: string;
  readonly counter: LineCounter;
  readonly findings: Finding[];
  /** Line number of every path visited. */
  readonly lines: Map<string, number>;
  readonly pasted: PastedForms;
}

/** What a document has of the forms in `pasted-forms.ts`. */
export interface PastedForms {
  /** The prefixes that address ranges have added so far. */
  addedPrefixes: number;
}

/** Reads the value at a cursor. Returns undefined after recording a finding. */
export type Reader<Value> = (cursor: Cursor) => Value | undefined;

/** Wraps a reader to mark its key as required. */
interface RequiredField<Value> {
  readonly read: Reader<Value>;
}

/** Schema of a YAML map: one reader per key. The result has its keys in this order. */
export type Shape<Spec> = {
  readonly [Key in keyof Spec]-?: object extends Pick<Spec, Key>
    ? Reader<Exclude<Spec[Key], undefined>>
    : RequiredField<Spec[Key]>;
};

/** A position in a YAML document. Reads values strictly and records mismatches as findings. */
export class Cursor {
  readonly #reading: ParseState;
  readonly #node: ParsedNode | null;
  readonly path: string;
  readonly #offset: number;

  constructor(reading: ParseState, node: ParsedNode | null, path: string, offset: number) {
    this.#reading = reading;
    this.#node = node;
    this.path = path;
    this.#offset = node?.range[0] ?? offset;
    reading.lines.set(path, reading.counter.linePos(this.#offset).line);
  }

  /** Records a finding at this position, or at `path` if given. */
  report(rule: FindingRule, message: string, path: string = this.path): undefined {
    const line = this.#reading.lines.get(path) ?? this.#reading.counter.linePos(this.#offset).line;
    this.#reading.findings.push({ file: this.#reading.file, line, path, rule, message });
    return undefined;
  }

  /**
   * Reads a map that may have only the keys of `shape`. Absent keys are omitted from the result.
   */
  fields<Spec>(shape: Shape<Spec>): Spec | undefined {
    const place = (key: string) => (this.path === "" ? key : `${this.path}.${key}`);
    const entries = this.#entries(place);
    if (entries === undefined) return undefined;
    const fields = Object.entries<Reader<unknown> | RequiredField<unknown>>(shape);
    const known = fields.map(([key]) => key);
    const found = new Map<string, Cursor>();
    const misnamed = new Set<string | undefined>();
    for (const { key, node, offset } of entries) {
      const cursor = new Cursor(this.#reading, node, place(key), offset);
      if (known.includes(key)) {
        found.set(key, cursor);
      } else {
        const { message, meant } = adviseOnKey(key, known, this.path);
        misnamed.add(meant);
        cursor.report("key-unknown", message);
      }
    }
    const values: [string, unknown][] = [];
    for (const [key, field] of fields) {
      const cursor = found.get(key);
      const value = cursor && (typeof field === "function" ? field(cursor) : field.read(cursor));
      if (value !== undefined) {
        values.push([key, value]);
      } else if (cursor === undefined && typeof field !== "function" && !misnamed.has(key)) {
        this.reportMissing(key);
      }
    }
    // The cast is safe: a missing required key has a finding, so the document is discarded.
    return Object.fromEntries(values) as Spec;
  }

  /** Records that this map lacks a key. */
  reportMissing(key: string): undefined {
    return this.report("key-required", `key "${key}" is missing; write ${rightForm(key)}`);
  }

  /** Reads a map with arbitrary string keys. */
  record<Value>(
    read: (cursor: Cursor, key: string) => Value | undefined,
  ): Record<string, Value> | undefined {
    const place = (key: string) => `${this.path}[${key}]`;
    const entries = this.#entries(place);
    if (entries === undefined) return undefined;
    const result: [string, Value][] = [];
    for (const { key, node, offset } of entries) {
      const value = read(new Cursor(this.#reading, node, place(key), offset), key);
      if (value !== undefined) result.push([key, value]);
    }
    return Object.fromEntries(result);
  }

  /** Reads a list, omitting invalid items. */
  list<Value>(read: (cursor: Cursor) => Value | undefined): Value[] | undefined {
    if (!isSeq<ParsedNode | null>(this.#node)) return this.#mismatch("a list");
    return this.#node.items.flatMap((item, index) => {
      const value = read(new Cursor(this.#reading, item, `${this.path}[${index}]`, this.#offset));
      return value === undefined ? [] : [value];
    });
  }

  /** Reads a scalar exactly as typed: `1.10`, `010` and `true` are text too. */
  text(): string | undefined {
    const text = scalarText(this.#node);
    if (text !== undefined) return text;
    const isWord = isScalar(this.#node) && /^null$/i.test(this.#node.source);
    return this.#mismatch("text", isWord ? "null in quotes if you mean the word" : undefined);
  }

  /** Reads a name or label. Only for values that admission restricts to ASCII under `rule`. */
  word(rule: FindingRule): string | undefined {
    const text = this.text();
    return text !== undefined && this.checkCharacters(text, rule) ? text : undefined;
  }

  /** Like `word`, for values that may have whitespace of any kind around them. */
  paddedWord(rule: FindingRule): string | undefined {
    const text = this.text();
    return text !== undefined && this.checkCharacters(text.replace(/\s/g, ""), rule)
      ? text
      : undefined;
  }

  /** Reports a character that the author could not spot in a message. True if there is none. */
  checkCharacters(text: string, rule: FindingRule): boolean {
    const odd = describeOddCharacter(text);
    if (odd !== undefined) this.report(rule, `"${text}" contains ${odd}; retype it`);
    return odd === undefined;
  }

  /** Reads true or false, also as yes, no, on or off. */
  boolean(): boolean | undefined {
    const value = this.#scalar();
    if (typeof value === "boolean") return value;
    if (TRUE.test(String(value))) return true;
    return FALSE.test(String(value)) ? false : this.#mismatch("true or false");
  }

  /** Reads an integer from 0 to 4294967295. */
  unsigned(): number | undefined {
    const given = this.#scalar();
    const value = typeof given === "string" && /^\d+$/.test(given) ? Number(given) : given;
    if (typeof value !== "number" || !Number.isInteger(value) || value < 0 || value > 0xffffffff) {
      return this.#mismatch("a whole number from 0 to 4294967295");
    }
    return value;
  }

  /** Returns the string under a key of this map, without recording any finding. */
  peekText(key: string): string | undefined {
    const map = this.#node;
    if (!isMap<ParsedNode, ParsedNode | null>(map)) return undefined;
    const pair = map.items.find((item) => isScalar(item.key) && item.key.value === key);
    return scalarText(pair?.value);
  }

  /** True if this map has one of the keys, whatever its value. */
  hasKey(...keys: readonly string[]): boolean {
    const items = isMap<ParsedNode, ParsedNode | null>(this.#node) ? this.#node.items : [];
    return items.some(({ key }) => keys.includes(scalarText(key) ?? ""));
  }

  /** True for any scalar but null. Distinguishes a shorthand from a structured value. */
  get isText(): boolean {
    return scalarText(this.#node) !== undefined;
  }

  /** True for null and for blank text. */
  get isEmpty(): boolean {
    return this.#node === null || this.#scalar() === null || scalarText(this.#node)?.trim() === "";
  }

  /** Shared by all cursors of the document. */
  get pasted(): PastedForms {
    return this.#reading.pasted;
  }

  /** True if this node is a list. */
  get isList(): boolean {
    return isSeq(this.#node);
  }

  /** True for `[]`. */
  get isEmptyList(): boolean {
    return isSeq(this.#node) && this.#node.items.length === 0;
  }

  /** Returns the unquoted neighbours in a list that only a comma separates, as in `[a,b]`. */
  joinedItems(): [string, string][] {
    const items = isSeq<ParsedNode | null>(this.#node) ? this.#node.items : [];
    return items.flatMap((first, index): [string, string][] => {
      const second = items[index + 1];
      if (!isScalar(first) || first.type !== "PLAIN" || !isScalar(second)) return [];
      return first.range[1] + 1 === second.range[0] ? [[first.source, second.source]] : [];
    });
  }

  #scalar(): unknown {
    return isScalar(this.#node) ? this.#node.value : undefined;
  }

  #entries(
    place: (key: string) => string,
  ): { key: string; node: ParsedNode | null; offset: number }[] | undefined {
    const map = this.#node;
    if (!isMap<ParsedNode, ParsedNode | null>(map)) return this.#mismatch("a map");
    const seen = new Set<string>();
    return map.items.flatMap((pair) => {
      const offset = pair.key.range[0];
      const key = isScalar(pair.key) ? (scalarText(pair.key) ?? pair.key.source) : undefined;
      if (key === undefined) {
        const cursor = new Cursor(this.#reading, pair.key, this.path, offset);
        return cursor.report("type", "a key must be text") ?? [];
      }
      if (seen.has(key)) {
        const at = this.#reading.counter.linePos(offset).line;
        this.#reading.findings.push({
          file: this.#reading.file,
          line: at,
          path: place(key),
          rule: "key-duplicate",
          message: `duplicate key "${key}"; remove one`,
        });
        return [];
      }
      seen.add(key);
      return [{ key, node: pair.value, offset }];
    });
  }

  #mismatch(wanted: string, form = rightFormAt(this.path)): undefined {
    const hint = form === undefined ? "" : `; write ${form}`;
    return this.report("type", `must be ${wanted}, but is ${describeNode(this.#node)}${hint}`);
  }
}

function describeNode(node: ParsedNode | null): string {
  if (node === null) return "empty";
  if (isMap(node)) return "a map";
  if (isSeq(node)) return "a list";
  const value = isScalar(node) ? node.value : null;
  return value === null ? "empty" : typeof value === "string" ? "text" : `a ${typeof value}`;
}
