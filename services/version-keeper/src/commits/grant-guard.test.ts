import { isOnlyGrants, readTree } from "@ringwall/policy";
import { expect, it } from "vitest";
import { guardGrants } from "./grant-guard.ts";

const PATH = "policy/ruleset/grant.0000000a/ruleset.yaml";
const ASKED = { appliesFiles: false, repo: "", restores: new Uint8Array() };
const ROLLBACK = { restores: new Uint8Array(32) };

/** A ruleset that ends in a year, one that never ends, or none. */
function treeOf(end: number | "never" | "absent") {
  const expires = typeof end === "number" ? `, expires: "${end}-01-01T00:00Z"` : "";
  const text = `kind: Ruleset\nname: grant.0000000a\nscope: role=db\nrules: [{ peers: [10.0.0.1], ports: [80]${expires} }]`;
  return readTree(end === "absent" ? [] : [{ layer: "core", path: PATH, text }]).configuration;
}

it.each([
  ["a command makes a grant", {}, "absent", 2040, 0],
  ["a file does not make a grant", { appliesFiles: true }, "absent", 2040, 1],
  ["a file does not make a grant permanent", { appliesFiles: true }, 2040, "never", 1],
  ["a repo does not remove a grant", { repo: "shop" }, 2040, "absent", 1],
  ["a repo writes an ordinary ruleset with such a name", { repo: "shop" }, "absent", "never", 0],
  ["a rollback does not revive a grant", ROLLBACK, "absent", 2040, 1],
  ["a rollback does not extend a grant", ROLLBACK, 2040, 2041, 1],
  ["a rollback shortens a grant", ROLLBACK, 2041, 2040, 0],
] as const)("%s", (_title, fields, before, after, errors) => {
  const change = { puts: [], deletes: [`1/${PATH}`] };
  const sides = [treeOf(before), treeOf(after)] as const;
  expect(guardGrants({ ...ASKED, ...fields }, change, sides)).toHaveLength(errors);
});

it("an ordinary ruleset does not pass the guards by a grant's name", () => {
  expect(isOnlyGrants([PATH], [treeOf(2040), treeOf("absent")])).toBe(true);
  expect(isOnlyGrants([PATH], [treeOf("never"), treeOf(2040)])).toBe(false);
  expect(isOnlyGrants([PATH], [treeOf(2040), treeOf("never")])).toBe(false);
});
