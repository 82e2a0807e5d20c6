import { type DocumentKind, readDocuments } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { documentSchema, interfaceOf, KINDS, type Schema } from "../../../scripts/docs/schema.ts";

/** The JSON Schema definition of an object. */
interface ObjectSchema extends Schema {
  readonly required: readonly string[];
  /** Keys of which one is required. The parser asks for the first. */
  readonly anyOf?: readonly { readonly required: readonly string[] }[];
  readonly properties: Readonly<Record<string, Schema>>;
}

const { definitions } = documentSchema() as { definitions: Readonly<Record<string, Schema>> };

/** Builds a document with every key in the schema. `change` transforms each of its maps. */
function filled(
  schema: Schema,
  path: string,
  change: (map: object, path: string, schema: ObjectSchema) => object,
): unknown {
  const [inherited] = (schema.allOf as readonly Schema[] | undefined) ?? [];
  const name = String((inherited ?? schema).$ref ?? "").replace("#/definitions/", "");
  if (name === "Selector") return "role=web";
  const own = definitions[name] ?? schema;
  if ("const" in own) return own.const;
  const [type] = [own.type].flat();
  if (type === "array") return [filled(own.items as Schema, `${path}[0]`, change)];
  if (type === "object" && own.properties !== undefined) {
    const object = own as ObjectSchema;
    const members = Object.entries(object.properties).map(([key, value]) => [
      key,
      filled(value, path === "" ? key : `${path}.${key}`, change),
    ]);
    return change(Object.fromEntries(members), path, object);
  }
  if (type === "object") return { service: "shop/web" };
  if (type === "integer") return 1;
  if (type === "boolean") return true;
  return Array.isArray(own.enum) ? own.enum[0] : path.endsWith("ports[0]") ? "22" : "text";
}

const findings = (document: unknown) => readDocuments(JSON.stringify(document), "a.yaml").findings;
const schemaOf = (kind: DocumentKind) => definitions[interfaceOf(kind)] ?? {};

describe.each(KINDS)("the schema of %s", (kind) => {
  it("lists exactly the keys that the parser accepts", () => {
    expect(findings(filled(schemaOf(kind), "", (map) => map))).toEqual([]);
    const wanted: string[] = [];
    const odd = filled(schemaOf(kind), "", (map, path, { properties }) => {
      const keys = Object.keys(properties).sort().join(", ");
      wanted.push(`${path === "" ? "" : `${path}.`}odd: ${keys}`);
      return { ...map, odd: 1 };
    });
    const known = findings(odd).map(({ path, message }) => {
      const keys = message.replace(/^.*valid keys are ([^;]*).*$/, "$1").split(", ");
      return `${path}: ${keys.sort().join(", ")}`;
    });
    expect(known.sort()).toEqual(wanted.sort());
  });

  it("requires exactly the keys that the parser requires", () => {
    const places = new Map<string, ObjectSchema>();
    filled(schemaOf(kind), "", (map, path, schema) => {
      places.set(path, schema);
      return map;
    });
    for (const [place, schema] of places) {
      const required = [...schema.required, ...(schema.anyOf?.[0]?.required ?? [])];
      const without = filled(schemaOf(kind), "", (map, path) =>
        path === place ? (path === "" ? { kind } : {}) : map,
      );
      const missing = findings(without).map(
        ({ message }) => /"(.+)" is missing/.exec(message)?.[1],
      );
      expect(missing.sort(), place).toEqual(required.filter((key) => key !== "kind").sort());
    }
  });
});
