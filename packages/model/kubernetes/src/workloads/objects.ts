import { asArray, asString, isObject } from "./json.ts";

/** One item of a document, and its path in that document. */
export interface Item {
  readonly value: unknown;
  readonly place: string;
}

/** Yields the items of a list, also of nested lists. Any other value is its own only item. */
export function* listItems(value: unknown, place: string): Generator<Item> {
  if (!isObject(value) || !(asString(value.kind).endsWith("List") || Array.isArray(value.items))) {
    yield { value, place };
    return;
  }
  const kind = asString(value.kind).slice(0, -"List".length);
  for (const [index, item] of asArray(value.items).entries()) {
    // Items of a typed list do not repeat their kind and API version.
    const typed =
      isObject(item) && kind !== "" ? { kind, apiVersion: value.apiVersion, ...item } : item;
    yield* listItems(typed, `${place}.items[${index}]`);
  }
}
