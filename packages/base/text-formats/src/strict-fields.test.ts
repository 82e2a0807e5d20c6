import { describe, expect, it } from "vitest";
import { type FieldProblem, type Mapping, StrictFields } from "./strict-fields.ts";

function read(map: Mapping): { values: unknown[]; problems: FieldProblem[] } {
  const problems: FieldProblem[] = [];
  const keys = ["name", "on", "list", "map"] as const;
  const fields = new StrictFields(map, keys, (problem) => problems.push(problem));
  const values = [
    fields.string("name"),
    fields.boolean("on"),
    fields.stringList("list"),
    fields.stringMap("map"),
  ];
  return { values, problems };
}

describe("StrictFields", () => {
  it("reads valid and absent fields without a problem", () => {
    const map = { name: "a", on: false, list: ["b"], map: { c: "d" } };
    expect(read(map)).toEqual({ values: Object.values(map), problems: [] });
    expect(read({})).toEqual({ values: [undefined, undefined, [], {}], problems: [] });
  });

  it("reports the unknown keys, and then each field of the wrong type", () => {
    expect(read({ name: null, on: "true", list: ["b", 1], map: [], constructor: 1 })).toEqual({
      values: [undefined, undefined, [], {}],
      problems: [
        { kind: "unknown-key", key: "constructor" },
        { kind: "wrong-type", key: "name", expected: "string" },
        { kind: "wrong-type", key: "on", expected: "boolean" },
        { kind: "wrong-type", key: "list", expected: "string-list" },
        { kind: "wrong-type", key: "map", expected: "string-map" },
      ],
    });
  });

  it("keeps the valid entries of a map, and names the others", () => {
    const { values, problems } = read({ map: { a: "b", c: 1, d: null } });
    expect(values.at(-1)).toEqual({ a: "b" });
    expect(problems).toEqual([{ kind: "wrong-entries", key: "map", entries: ["c", "d"] }]);
  });
});
