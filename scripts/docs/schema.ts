import { DOCUMENT_TYPES, type DocumentKind } from "../../packages/model/policy/src/index.ts";
import { ALERT_FORMATS } from "../../packages/wire/src/index.ts";
import { type Described, type Member, readInterfaces } from "./interfaces.ts";

/** A JSON schema, or a part of one. */
export type Schema = Readonly<Record<string, unknown>>;

/** Interfaces of documents, by name. */
export const DOCUMENTS = withWrittenPorts(readInterfaces("packages/model/policy/src/model.ts"));
/** The interfaces of `estate.yaml`, by name. */
export const ESTATE = readInterfaces("packages/operator/devenv/src/estate/read-estate.ts");

/** Puts the key `ports` before each `entries`. */
function withWrittenPorts(interfaces: ReadonlyMap<string, Described>): Map<string, Described> {
  const ports = interfaces.get("WrittenPorts")?.members ?? [];
  const add = (member: Member) => (member.name === "entries" ? [...ports, member] : [member]);
  return new Map(
    [...interfaces].map(([name, each]) => [name, { ...each, members: each.members.flatMap(add) }]),
  );
}

/** The keys of which an interface needs at least one. */
const ONE_OF: Readonly<Record<string, readonly string[]>> = {
  SplitSpec: ["weight", "fallback"],
  ServiceSpec: ["ports", "entries"],
};

/** Numbers and booleans count as text, exactly as typed. */
const SCALARS = ["string", "number", "boolean"];
const TEXT: Schema = { type: SCALARS };
const TEXTS: Schema = { type: "object", additionalProperties: TEXT };
const SELECTOR: Schema = {
  description:
    "Text such as `role=web|api env!=lab zone=*`, or a map from label to one value or a list of values.",
  anyOf: [
    TEXT,
    {
      type: "object",
      additionalProperties: { anyOf: [TEXT, { type: "array", items: TEXT }] },
    },
  ],
};

/**
 * Schemas of the types that are not interfaces, or whose YAML form differs from their interface.
 */
const WRITTEN: Readonly<Record<string, Schema>> = {
  string: TEXT,
  boolean: {
    type: ["boolean", "string"],
    pattern: "^([Tt]rue|TRUE|[Ff]alse|FALSE|[Yy]es|YES|[Nn]o|NO|[Oo]n|ON|[Oo]ff|OFF)$",
  },
  number: { type: ["integer", "string"], minimum: 0, pattern: "^[0-9]+$" },
  "readonly PortText[]": {
    type: ["array", "string", "integer"],
    items: { type: ["string", "integer"] },
    minItems: 1,
    minLength: 1,
  },
  ProtocolText: { type: ["string", "integer"] },
  IcmpTypeText: { type: ["string", "integer"] },
  AlertFormatName: { enum: [...ALERT_FORMATS] },
  TierName: { enum: ["admin", "baseline"] },
  ActionName: { enum: ["allow", "deny", "pass"] },
  ModeName: { enum: ["visibility", "simulation", "enforced"] },
  Tags: TEXTS,
  "Readonly<Record<string, string>>": TEXTS,
  SelectorSpec: { $ref: "#/definitions/Selector" },
  PartySpec: {
    description: "`outside`, the id of a workload, an address, a network, or a selector.",
    $ref: "#/definitions/Selector",
  },
};

const DRAFT = "http://json-schema.org/draft-07/schema#";

/** Returns the name of a document kind's interface. */
export const interfaceOf = (kind: DocumentKind) => `${kind}Spec`;

/** Document kinds in the order of the reference. */
export const KINDS = Object.keys(DOCUMENT_TYPES) as readonly DocumentKind[];

/** The schema of every document that `ringwall apply` reads. */
export function documentSchema(): Schema {
  const definitions: Record<string, Schema> = { Selector: SELECTOR };
  for (const kind of KINDS) define(interfaceOf(kind), DOCUMENTS, definitions, { const: kind });
  return {
    $schema: DRAFT,
    title: "A Ringwall document",
    type: "object",
    required: ["kind"],
    properties: { kind: { enum: KINDS } },
    allOf: KINDS.map((kind) => ({
      if: { required: ["kind"], properties: { kind: { const: kind } } },
      // biome-ignore lint/suspicious/noThenProperty: that is the schema's own word
      then: { $ref: `#/definitions/${interfaceOf(kind)}` },
    })),
    definitions,
  };
}

/** Returns the schema of `estate.yaml`. */
export function estateSchema(): Schema {
  const definitions: Record<string, Schema> = {};
  define("EstateWorkload", ESTATE, definitions);
  return {
    $schema: DRAFT,
    title: "The workloads of an estate",
    type: "object",
    required: ["workloads"],
    properties: { workloads: { type: "array", items: { $ref: "#/definitions/EstateWorkload" } } },
    definitions: { EstateWorkload: { ...definitions.EstateWorkload, required: ["id"] } },
  };
}

function define(
  name: string,
  interfaces: ReadonlyMap<string, Described>,
  definitions: Record<string, Schema>,
  kind?: Schema,
): void {
  if (definitions[name] !== undefined) return;
  const described = interfaces.get(name);
  if (described === undefined) throw new Error(`no interface ${name} is known to the reference`);
  definitions[name] = {};
  const { comment, members } = described;
  const required = members.filter(({ isOptional }) => !isOptional).map((member) => member.name);
  const schemaOf = ({ type, comment: description }: Member): Schema => {
    const schema = typeSchema(type, interfaces, definitions);
    // JSON Schema draft 7 ignores the siblings of `$ref`, so wrap it in `allOf`.
    return "$ref" in schema ? { description, allOf: [schema] } : { ...schema, description };
  };
  definitions[name] = {
    description: comment,
    // An entry can be written as `tcp/22`, and a peer as `role=web`.
    type: name === "EntrySpec" || name === "PeerSpec" ? ["object", "string"] : "object",
    additionalProperties: false,
    required: kind === undefined ? required : ["kind", ...required],
    ...(ONE_OF[name] && { anyOf: ONE_OF[name].map((key) => ({ required: [key] })) }),
    properties: {
      ...(kind === undefined ? {} : { kind }),
      ...Object.fromEntries(members.map((member) => [member.name, schemaOf(member)])),
    },
  };
}

function typeSchema(
  type: string,
  interfaces: ReadonlyMap<string, Described>,
  definitions: Record<string, Schema>,
): Schema {
  const item = /^readonly (.+)\[\]$/.exec(type)?.[1];
  const written = WRITTEN[type];
  if (written !== undefined) return written;
  if (item !== undefined) {
    const items = typeSchema(item, interfaces, definitions);
    // In documents, a list of text can be written as one text with commas.
    const isShort = interfaces === DOCUMENTS && (item === "string" || item === "IcmpTypeText");
    if (item === "PeerSpec") return { type: ["array", "string"], items };
    return { type: isShort ? ["array", "string", "number"] : "array", items };
  }
  define(type, interfaces, definitions);
  return { $ref: `#/definitions/${type}` };
}
