// Puts each value that the manual shows at each place of each kind of document. Whatever this release
// accepts and the previous one refuses must be in the list of new features.
import { rm } from "node:fs/promises";
import * as policy from "@ringwall/policy";
import { expect, it, onTestFinished } from "vitest";
import { readYamlValues } from "../../../../packages/base/text-formats/src/index.ts";
import { findFeatureUses } from "../../../../packages/operator/client/src/upgrade/feature-uses.ts";
import { documentSchema, interfaceOf, KINDS } from "../../../../scripts/docs/schema.ts";
import { readPage } from "../../../support/docs/pages.ts";
import { loadReleased, PREVIOUS_COMMIT, unpackRelease } from "./unpack-release.ts";

const PAGES = ["docs/policies/files.md", "docs/policies/rules.md", "docs/reference/documents.md"];
/** Required keys for which any text will not do. */
const VALID = { protocol: "tcp" };
const { definitions } = documentSchema();

/** Returns a value and all values in it. */
const parts = (value) => [
  value,
  ...(typeof value === "object" ? Object.values(value ?? {}).flatMap(parts) : []),
];

/** Returns the distinct values in the pages' inline code. */
function documentedValues() {
  const spans = PAGES.flatMap((page) => [...readPage(page).matchAll(/(?<!`)`([^`\n]+)`/g)]);
  const values = spans.flatMap(([, code]) => readYamlValues(code).values).flatMap(parts);
  return [...new Map(values.map((value) => [JSON.stringify(value), value])).values()];
}

function resolve(schema) {
  const { $ref = "" } = schema.allOf?.[0] ?? schema;
  return definitions[$ref.replace("#/definitions/", "")] ?? schema;
}

/** Returns a value that has only the required keys. */
function smallest(schema) {
  const own = resolve(schema);
  if (own === definitions.Selector) return "role=a";
  const [type] = [own.type].flat();
  if (type === "array") return [smallest(own.items)];
  if (own.properties === undefined)
    return own.const ?? own.enum?.[0] ?? { integer: 1, boolean: true, object: {} }[type] ?? "a";
  // A new form in every document would hide all others that the list lacks.
  const old = own.anyOf?.find(({ required }) => !required?.includes("ports"));
  const keys = [...(own.required ?? []), ...(old?.required ?? [])];
  return Object.fromEntries(keys.map((key) => [key, VALID[key] ?? smallest(own.properties[key])]));
}

/** Returns every place in a value, with a function that builds the smallest document around it. */
function placesIn(schema, path = "", around = (value) => value) {
  const own = resolve(schema);
  const below = Object.entries(own.properties ?? {}).flatMap(([key, each]) =>
    placesIn(each, path ? `${path}.${key}` : key, (value) =>
      around({ ...smallest(schema), [key]: value }),
    ),
  );
  const items = own.items ? placesIn(own.items, `${path}[0]`, (value) => around([value])) : [];
  return [{ path, around, samples: [smallest(schema), ...(own.enum ?? [])] }, ...below, ...items];
}

/** Returns the documents that a release refuses for a value that this one accepts. */
async function findUnreadable(commit, kinds) {
  const root = await unpackRelease(commit);
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const released = loadReleased(root, "policy/src/index.ts");
  const findings = ({ admitTree, readTree }, file) => admitTree(readTree([file]));
  const values = documentedValues();
  return kinds.flatMap((kind) =>
    placesIn(definitions[interfaceOf(kind)]).flatMap(({ path, around, samples }) =>
      [...samples, ...(["", "kind"].includes(path) ? [] : values)].flatMap((value) => {
        const text = JSON.stringify(around(value));
        const file = { layer: "core", path: policy.documentPath(kind, "a"), text };
        if (policy.readDocument(text, file.path).document === undefined) return [];
        const current = findings(policy, file);
        if (path !== "" && current.some((each) => each.path.startsWith(path))) return [];
        const isShared = (old) =>
          current.some((it) => it.path === old.path && it.rule === old.rule);
        return findings(released, file).every(isShared) ? [] : [file];
      }),
    ),
  );
}

it.each(KINDS)("the search can reach every place of %s", (kind) => {
  const isReadable = (document) => policy.readDocument(JSON.stringify(document), "").document;
  const values = documentedValues();
  const missed = placesIn(definitions[interfaceOf(kind)]).filter(
    ({ around, samples }) => ![...samples, ...values].some((value) => isReadable(around(value))),
  );
  expect(missed.map(({ path }) => path)).toEqual([]);
});

it("the list of new features has everything that the previous release cannot read", async () => {
  const unreadable = await findUnreadable(PREVIOUS_COMMIT, KINDS);
  const unlisted = unreadable.filter((file) => findFeatureUses([file]).length === 0);
  expect(unlisted.map(({ text }) => text)).toEqual([]);
});

it.each([
  ["Ruleset", ["6000:6010", "10.0.0.0/255.255.0.0", "10.0.0.5-10.0.0.20"]],
  ["TrafficRoute", ["fallback", "refuseFailing", "resetConnections"]],
  ["Containers", ["Containers"]],
])("the same search finds what 0.6.2 cannot read in a %s", async (kind, expected) => {
  const found = (await findUnreadable("910b0aec", [kind])).map(({ text }) => text).join("\n");
  for (const each of expected) expect(found).toContain(each);
});
