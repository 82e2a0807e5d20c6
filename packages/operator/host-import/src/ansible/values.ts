import type { FindingLine } from "@ringwall/basics";
import { repairWhitespace } from "@ringwall/text-formats";
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type YAMLMap,
} from "yaml";
import { warningAt } from "../hosts.ts";
import { Mapping, syntaxError, type Value } from "./inventory.ts";
import { repairLenientYaml } from "./lenient-yaml.ts";

const MERGED_KEYS_MAX = 2_000_000;
const JSON_STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d[\d.eE+-]*)/g;

/**
 * Parses the YAML or JSON of an inventory or a variables file. Unlike a policy document, such a
 * file may be very large and may have Ansible's tags and repeated keys.
 * Throws OperatorError `invalid` for a syntax error.
 */
export function parseValues(file: string, text: string, findings: FindingLine[]): Value {
  return parseJson(text) ?? new YamlReader(file, findings).read(text);
}

/** A fast path for `ansible-inventory --list`. Returns undefined if the text is not JSON. */
function parseJson(text: string): Value | undefined {
  if (!/^\s*\{/.test(text)) return undefined;
  // Quote numbers, so that they keep their spelling.
  const quoted = text.replace(JSON_STRING_OR_NUMBER, (all, number) => (number ? `"${all}"` : all));
  try {
    return fromJson(JSON.parse(quoted));
  } catch {
    // The text may be YAML in flow style. If it is not, the YAML parser reports the line.
    return undefined;
  }
}

function fromJson(value: unknown): Value {
  if (Array.isArray(value)) return value.map(fromJson);
  if (value === null) return null;
  if (typeof value !== "object") return String(value);
  if ("__ansible_unsafe" in value) return fromJson(value.__ansible_unsafe);
  return new Mapping(Object.entries(value).map(([key, each]) => [key, fromJson(each)]));
}

/** YAML reads `{{ name }}` as a mapping whose key is a mapping. */
function isUnquotedTemplate(node: YAMLMap): boolean {
  return node.flow === true && isMap(node.items[0]?.key);
}

/** Converts YAML to values in linear time. An alias shares its anchor's value. */
class YamlReader {
  readonly #file: string;
  readonly #findings: FindingLine[];
  #lineCounter = new LineCounter();
  readonly #anchors = new Map<string, Value>();
  #mergedKeys = 0;

  constructor(file: string, findings: FindingLine[]) {
    this.#file = file;
    this.#findings = findings;
  }

  read(text: string): Value {
    const spaced = repairWhitespace(text);
    const strict = this.#parse(spaced);
    const { contents, errors } =
      strict.errors.length === 0 ? strict : this.#parse(repairLenientYaml(spaced));
    const [error] = errors;
    if (error === undefined) return this.#convert(contents);
    const problem = error.code === "MULTIPLE_DOCS" ? "expected one document" : error.message;
    throw syntaxError(this.#position(error.pos[0]), `invalid YAML or JSON: ${problem}`);
  }

  #parse(text: string): Document {
    this.#lineCounter = new LineCounter();
    return parseDocument(text, {
      schema: "failsafe",
      customTags: ["null"],
      lineCounter: this.#lineCounter,
      // Pretty errors quote the source, which may hold passwords.
      prettyErrors: false,
      // The library's check for repeated keys takes quadratic time.
      uniqueKeys: false,
    });
  }

  #position(offset = 0) {
    return { file: this.#file, line: this.#lineCounter.linePos(offset).line };
  }

  #convert(node: unknown): Value {
    if (isAlias(node)) {
      const value = this.#anchors.get(node.source);
      if (value !== undefined) return value;
      throw syntaxError(this.#position(node.range?.[0]), "an alias has no anchor before it");
    }
    let value: Value;
    if (isMap(node)) value = isUnquotedTemplate(node) ? "{{ }}" : this.#convertMap(node);
    else if (isSeq(node)) value = node.items.map((item) => this.#convert(item));
    else if (isScalar(node)) value = node.value === null ? null : (node.source ?? "");
    else return null;
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, value);
    return value;
  }

  #convertMap(node: YAMLMap): Mapping {
    const mapping = new Mapping();
    for (const pair of node.items) {
      const at = this.#position((isScalar(pair.key) ? pair.key : node).range?.[0]);
      const key = this.#convert(pair.key) ?? (isScalar(pair.key) && (pair.key.source || null));
      const value = this.#convert(pair.value);
      if (typeof key !== "string") throw syntaxError(at, "a key must be text; quote it");
      if (key === "<<") {
        for (const source of Array.isArray(value) ? value : [value]) {
          if (!(source instanceof Mapping)) throw syntaxError(at, "<< needs a mapping");
          this.#mergedKeys += source.size;
          if (this.#mergedKeys > MERGED_KEYS_MAX) {
            throw syntaxError(at, `merge keys copy more than ${MERGED_KEYS_MAX} entries`);
          }
          for (const [name, each] of source) if (!mapping.has(name)) mapping.set(name, each);
        }
        continue;
      }
      const earlier = mapping.lines.get(key);
      if (earlier !== undefined) {
        const message = `replaces the same key on line ${earlier}, as it does in Ansible`;
        this.#findings.push(warningAt(at, "duplicate", key, message));
      }
      mapping.set(key, value).lines.set(key, at.line);
    }
    return mapping;
  }
}
