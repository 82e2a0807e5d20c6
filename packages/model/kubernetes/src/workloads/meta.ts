import { asObject, asString, type Json } from "./json.ts";

/** The metadata common to all Kubernetes objects. */
export interface Meta {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
}

/**
 * Parses an object's metadata, or returns undefined if it has no name. A missing uid defaults to
 * `<namespace>/<name>`.
 */
export function readMeta(value: Json): Meta | undefined {
  const metadata = asObject(value.metadata);
  const name = asString(metadata.name);
  if (name === "") return undefined;
  const namespace = asString(metadata.namespace) || "default";
  return {
    namespace,
    name,
    uid: asString(metadata.uid) || `${namespace}/${name}`,
    resourceVersion: asString(metadata.resourceVersion),
  };
}

/**
 * Returns whether resource version `a` is older than `b`. Versions of one resource increase
 * numerically. If either is not a number the result is false, so the later arrival wins.
 */
export function isOlder(a: string, b: string): boolean {
  return /^\d+$/.test(a) && /^\d+$/.test(b) && BigInt(a) < BigInt(b);
}

/** Returns the UID of the Namespace object with this name, if there is one. */
export function namespaceUid(namespaces: readonly unknown[], name: string): string | undefined {
  const all = namespaces.map((each) => asObject(asObject(each).metadata));
  return asString(all.find((metadata) => metadata.name === name)?.uid) || undefined;
}
