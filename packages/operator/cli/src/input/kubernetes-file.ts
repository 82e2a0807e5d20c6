import { OperatorError } from "@ringwall/basics";
import { readYamlValues } from "@ringwall/text-formats";
import { decodeInput } from "./read-input.ts";

const HINT = "write it with: kubectl get pods,svc -A -o json";

/** The fields that Kubernetes defines as strings and that may look like numbers. */
const TEXT_KEYS = new Set([
  "labels",
  "annotations",
  "selector",
  "matchLabels",
  "matchExpressions",
  "name",
  "namespace",
]);

/** Parsing YAML takes over 100 times its size in memory, so larger lists are read item by item. */
const WHOLE_CHARACTERS = 1024 * 1024;
const PART_LIMIT_CHARACTERS = 4 * WHOLE_CHARACTERS;

/** The start of a line that is not indented. */
const UNINDENTED = /^(?=[^\s#])/m;

/**
 * Reads Kubernetes objects and lists from the JSON or YAML that kubectl prints, as one list.
 * Throws OperatorError `invalid`.
 */
export function readKubernetesFile(file: string, bytes: Uint8Array): unknown {
  const text = decodeInput(file, bytes);
  const json = readJson(text);
  const values = json ?? readYaml(file, text);
  // kubectl prints a list's kind last. Unlike JSON, YAML that is cut off before it is still valid.
  const keys = json === undefined ? ["kind"] : ["kind", "items"];
  if (values.length === 0 || !values.every((value) => hasAnyKey(value, keys))) {
    const message = `${file}: not a Kubernetes object or list: "kind" is missing`;
    throw new OperatorError("invalid", message, { hint: HINT });
  }
  return values.length === 1 ? values[0] : { kind: "List", items: values };
}

/** Reads the values of a JSON or YAML text in the same way. Undefined if the text is invalid. */
export function readKubernetesValues(text: string): readonly unknown[] | undefined {
  try {
    return readJson(text) ?? readYaml("", text);
  } catch (error) {
    if (error instanceof OperatorError) return undefined;
    throw error;
  }
}

function hasAnyKey(value: unknown, keys: readonly string[]): boolean {
  return typeof value === "object" && value !== null && keys.some((key) => key in value);
}

function readJson(text: string): unknown[] | undefined {
  try {
    return [JSON.parse(text)];
  } catch {
    return undefined;
  }
}

function readYaml(file: string, text: string): readonly unknown[] {
  let lineOffset = 0;
  const read = (part: string): readonly unknown[] => {
    if (part.length > PART_LIMIT_CHARACTERS) {
      const message = `${file}: neither valid JSON nor a list as kubectl prints it, and too large to read as other YAML`;
      throw new OperatorError("invalid", message, { hint: HINT });
    }
    const { values, problems } = readYamlValues(part, TEXT_KEYS);
    const [problem] = problems;
    if (problem !== undefined) {
      const where = `${file}:${lineOffset + problem.line}`;
      throw new OperatorError("invalid", `${where}: invalid JSON or YAML: ${problem.message}`, {
        hint: HINT,
      });
    }
    lineOffset += part.split("\n").length - 1;
    return values;
  };
  if (text.length <= WHOLE_CHARACTERS || !/^items:\r?\n- /m.test(text)) return read(text);
  // kubectl does not indent a list's items, and indents everything inside them.
  const parts = text.split(UNINDENTED).flatMap((part) => read(part));
  const items = parts.flatMap((part) => (Array.isArray(part) ? part : []));
  const keys = parts.flatMap((part) => (Array.isArray(part) ? [] : Object.entries(part ?? {})));
  const list = Object.fromEntries(keys);
  if (Object.keys(list).length < keys.length) {
    throw new OperatorError("invalid", `${file}: a file of this size must hold only one list`);
  }
  return [{ ...list, items }];
}
