import { create, type DescField, type DescMessage, toBinary } from "@bufbuild/protobuf";
import * as wire from "@ringwall/wire";
import type { Random } from "./mutate.ts";

/** All protobuf message types of the wire protocol. */
const MESSAGES: readonly DescMessage[] = Object.values<unknown>(wire).filter(
  (each): each is DescMessage =>
    typeof each === "object" && each !== null && "kind" in each && each.kind === "message",
);
const DEPTH = 3;
const TEXTS = [
  "fuzz-1",
  "",
  "role",
  "shop/web",
  "10.0.0.1",
  "*",
  "../x",
  "\u0000",
  "a".repeat(300),
];

/**
 * Encodes a well-formed message with random field values. The type is random unless `schema` is
 * given.
 */
export function nonsense(random: Random, schema = pick(MESSAGES, random)): Uint8Array {
  return toBinary(schema, create(schema, fieldsOf(schema, random, DEPTH)));
}

function fieldsOf(schema: DescMessage, random: Random, depth: number): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const field of schema.fields) {
    if (random() < 0.7) {
      const value = anyValue(field, random, depth);
      if (value !== undefined && field.oneof !== undefined) {
        fields[field.oneof.localName] = { case: field.localName, value };
      } else if (value !== undefined) {
        fields[field.localName] = value;
      }
    }
  }
  return fields;
}

function anyValue(field: DescField, random: Random, depth: number): unknown {
  switch (field.fieldKind) {
    case "scalar":
      return scalar(field.scalar, random);
    case "enum":
      return Math.floor(random() * 6);
    case "message":
      return depth === 0 ? undefined : fieldsOf(field.message, random, depth - 1);
    case "list": {
      const { listKind } = field;
      const count = Math.floor(random() * 4);
      return Array.from({ length: depth === 0 ? 0 : count }, () =>
        listKind === "scalar"
          ? scalar(field.scalar, random)
          : listKind === "enum"
            ? 1
            : fieldsOf(field.message, random, depth - 1),
      );
    }
    case "map":
      return field.mapKind === "scalar"
        ? { [pick(TEXTS, random)]: scalar(field.scalar, random) }
        : {};
  }
}

/** Protobuf scalar type numbers of the types that are not represented as a JavaScript number. */
const [BOOL, STRING, BYTES] = [8, 9, 12];
const LONG: ReadonlySet<number> = new Set([3, 4, 6, 16, 18]);

function scalar(type: number, random: Random): unknown {
  switch (type) {
    case BOOL:
      return random() < 0.5;
    case STRING:
      return pick(TEXTS, random);
    case BYTES:
      return new Uint8Array(random() < 0.5 ? 32 : 3);
    default:
      return LONG.has(type)
        ? BigInt(Math.floor(random() * 2 ** 40))
        : Math.floor(random() * 70_000);
  }
}

function pick<T>(all: readonly T[], random: Random): T {
  const found = all[Math.floor(random() * all.length)];
  if (found === undefined) throw new RangeError("nothing to pick from");
  return found;
}
