import { readDocument } from "@ringwall/policy";
import { expect, it } from "vitest";
import {
  RIGHT_FORMS,
  rightForm,
} from "../../../packages/model/policy/src/documents/right-forms.ts";
import { documentSchema, interfaceOf, KINDS } from "../../../scripts/docs/schema.ts";

const { definitions } = documentSchema();

/** Returns each key of an interface, with the smallest document around it. */
function keysIn(name, around) {
  const { properties = {}, required = [], anyOf = [] } = definitions[name] ?? {};
  const needed = [...required, ...(anyOf[0]?.required ?? [])].filter((key) => key !== "kind");
  const withKey = (key, text) =>
    around([text, ...needed.filter((each) => each !== key).map(rightForm)].join(", "));
  return Object.entries(properties).flatMap(([key, { items }]) => {
    if (key === "kind") return [];
    const inner = items?.$ref?.replace("#/definitions/", "");
    return [
      { key, text: withKey(key, rightForm(key)) },
      ...keysIn(inner, (text) => withKey(key, `${key}: [{ ${text} }]`)),
    ];
  });
}

const all = KINDS.flatMap((kind) =>
  keysIn(interfaceOf(kind), (text) => `{ kind: ${kind}, ${text} }`),
);

it("every key of every document has a form that errors can show", () => {
  expect(new Set(Object.keys(RIGHT_FORMS))).toEqual(
    new Set(["kind", ...all.map(({ key }) => key)]),
  );
});

it("the reader accepts each form wherever its key can stand", () => {
  const refused = all.filter(({ text }) => readDocument(text, "").findings.length > 0);
  expect(refused).toEqual([]);
});
