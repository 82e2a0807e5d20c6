import { keyOf } from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findWrittenOwners } from "./written-owners.ts";

const { CORE, ENVIRONMENT } = Layer;
const commit = (change, fields) => ({ repo: "", formerRepo: "", scope: "", change, ...fields });
const put = (fields = {}, layer = CORE) =>
  commit({ puts: [{ key: keyOf(layer, "a"), path: "a" }], deletes: [] }, fields);
const remove = (fields = {}, layer = CORE) =>
  commit({ puts: [], deletes: [keyOf(layer, "a")] }, fields);
const ROLLBACK = { restores: "" };

it("follows the owner of a document through its history", () => {
  const history = [
    [put(), ""],
    [put({ scope: "team=a" }), "team=a"],
    [put({ scope: "team=b" }, ENVIRONMENT), "team=a"],
    [remove(), "team=a"],
    [remove({}, ENVIRONMENT), "team=a, deleted"],
    [put(ROLLBACK), "team=a"],
    // From here on, the repo's ledger decides.
    [put({ repo: "x", scope: "team=a" }), ""],
    [put(), ""],
    [remove({ repo: "x" }), "x, deleted"],
    [commit({ puts: [], deletes: [] }, { repo: "y", formerRepo: "x" }), "y, deleted"],
    [put({ ...ROLLBACK, scope: "team=b" }), "y"],
    [remove(), "y, deleted"],
    [put(), ""],
  ];
  const commits = history.map(([each]) => each);
  const ownerAt = (last, withDeleted) =>
    findWrittenOwners(commits, last, withDeleted)
      .next()
      .value.map(({ repo, scope, isDeleted }) => `${repo}${scope}${isDeleted ? ", deleted" : ""}`)
      .join();
  expect(commits.map((last) => ownerAt(last, true))).toEqual(history.map(([, owner]) => owner));
  expect(commits.map((last) => ownerAt(last, false))).toEqual(
    history.map(([, owner]) => (owner.endsWith("deleted") ? "" : owner)),
  );
});
