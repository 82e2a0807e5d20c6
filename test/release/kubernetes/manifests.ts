import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { isRecord } from "./check-object.ts";

/** A Kubernetes object and the file that defines it. */
export interface Manifest {
  readonly file: string;
  readonly kind: string;
  readonly name: string;
  readonly object: Readonly<Record<string, unknown>>;
}

/** Reads the objects of the files that a kustomization lists. */
export function readKustomization(folder: string): Manifest[] {
  const read = (file: string) => parseManifests(file, readFileSync(join(folder, file), "utf8"));
  return texts(read("kustomization.yaml")[0]?.object.resources).flatMap(read);
}

/** Parses the documents of a YAML file. Throws on a syntax error or a duplicate key. */
export function parseManifests(file: string, text: string): Manifest[] {
  return parseAllDocuments(text, { strict: true, uniqueKeys: true }).flatMap((document) => {
    const [error] = document.errors;
    if (error !== undefined) throw new Error(`${file}: ${error.message}`);
    const object: unknown = document.toJS();
    if (!isRecord(object)) return [];
    const name = String(at(object, "metadata", "name"));
    return [{ file, kind: String(object.kind), name, object }];
  });
}

/** The value at a path of field names. */
export function at(value: unknown, ...path: readonly string[]): unknown {
  return path.reduce<unknown>((each, name) => (isRecord(each) ? each[name] : undefined), value);
}

/** Returns the objects in an array, or none if the value is not an array. */
export function records(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

function texts(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === "string") : [];
}
