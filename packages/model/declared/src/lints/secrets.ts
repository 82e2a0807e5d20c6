import { childPath, type JsonValue, member, stringOf } from "../json/json-value.ts";
import type { TypeRule } from "../profile/profile.ts";

/** How a secret was recognised. */
export type SecretKind = "embedded" | "plaintext";

/** The location of a secret. It deliberately has no field that could hold the value. */
export interface SecretLocation {
  /** JSON path, such as `$.extra[0].a`. */
  readonly path: string;
  readonly kind: SecretKind;
}

const SECRET_KEY = /password|secret/i;

/** The part of a type's rule that locates secrets. Undefined for a type without a rule. */
export type SecretRule = Pick<TypeRule, "secretPaths" | "secretPathsAreAll"> | undefined;

/**
 * Finds secrets in a JSON file:
 * - an embedded or encrypted secret anywhere;
 * - any value other than null or a reference at one of the type's `secretPaths`;
 * - unless `secretPathsAreAll` is set, a non-empty string whose key contains "password" or
 *   "secret".
 */
export function scanSecrets(root: JsonValue, file: string, rule: SecretRule): SecretLocation[] {
  const found: SecretLocation[] = [];
  const byName = rule?.secretPathsAreAll !== true;
  walk(root, "$", (value, path, key) => {
    if (isEmbedded(value)) {
      found.push({ path, kind: "embedded" });
      return "leave";
    }
    if (isReference(value)) return "leave";
    if (byName && key !== undefined && SECRET_KEY.test(key) && (stringOf(value) ?? "") !== "") {
      found.push({ path, kind: "plaintext" });
    }
    return "enter";
  });
  for (const { file: name, keys } of rule?.secretPaths ?? []) {
    if (name !== file) continue;
    const place = atKeys(root, keys);
    if (place === undefined || isEmbedded(place.value) || isNullOrReference(place.value)) continue;
    if (found.some(({ path }) => path === place.path)) continue;
    found.push({ path: place.path, kind: "plaintext" });
  }
  return found;
}

/** Visits every value depth-first. Array elements inherit the key of their array. */
function walk(
  value: JsonValue,
  path: string,
  visit: (value: JsonValue, path: string, key?: string) => "enter" | "leave",
  key?: string,
): void {
  if (visit(value, path, key) === "leave") return;
  if (value.kind === "object") {
    for (const each of value.members) walk(each.value, childPath(path, each.key), visit, each.key);
  } else if (value.kind === "array") {
    value.elements.forEach((element, index) => {
      walk(element, childPath(path, index), visit, key);
    });
  }
}

function atKeys(root: JsonValue, keys: readonly string[]) {
  let value: JsonValue | undefined = root;
  let path = "$";
  for (const key of keys) {
    value = member(value, key);
    path = childPath(path, key);
  }
  return value === undefined ? undefined : { value, path };
}

function isNullOrReference(value: JsonValue): boolean {
  return (value.kind === "literal" && value.word === "null") || isReference(value);
}

/** True for an object with `"type": "Embedded"` or a `ciphertext`, whatever else it holds. */
export function isEmbedded(value: JsonValue): boolean {
  return (
    stringOf(member(value, "type")) === "Embedded" ||
    (stringOf(member(value, "ciphertext")) ?? "") !== ""
  );
}

/** True for exactly `{"type":"Referenced","data":{"providerName":…,"secretName":…}}`. */
export function isReference(value: JsonValue): boolean {
  if (stringOf(member(value, "type")) !== "Referenced" || !hasKeys(value, 2)) return false;
  const data = member(value, "data");
  return (
    hasKeys(data, 2) &&
    stringOf(member(data, "providerName")) !== undefined &&
    stringOf(member(data, "secretName")) !== undefined
  );
}

function hasKeys(value: JsonValue | undefined, count: number): boolean {
  return value?.kind === "object" && value.members.length === count;
}

/** Returns the value with every secret redacted, for display. */
export function redactSecrets(root: JsonValue, file: string, rule: SecretRule): JsonValue {
  // Apply the key-name heuristic to every type here: redacting too much is harmless.
  const places = [...scanSecrets(root, file, rule), ...scanSecrets(root, file, undefined)];
  const hidden = new Set(places.map(({ path }) => path));
  return hidden.size === 0 ? root : masked(root, "$", hidden);
}

const MARK: JsonValue = { kind: "string", value: "[secret]" };

function masked(value: JsonValue, path: string, hidden: ReadonlySet<string>): JsonValue {
  if (hidden.has(path)) return MARK;
  if (value.kind === "object") {
    const members = value.members.map((each) => ({
      key: each.key,
      value: masked(each.value, childPath(path, each.key), hidden),
    }));
    return { kind: "object", members };
  }
  if (value.kind === "array") {
    const elements = value.elements.map((element, index) =>
      masked(element, childPath(path, index), hidden),
    );
    return { kind: "array", elements };
  }
  return value;
}
