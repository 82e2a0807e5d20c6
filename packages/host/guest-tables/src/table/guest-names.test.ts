import { nameSetName } from "@ringwall/domain-names";
import { RuleAction } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { GuestBody } from "../guest-body.ts";
import { body, compile, guests, hosts, LINKS } from "../testing/tables.ts";
import type { CompiledTable } from "./compile-table.ts";
import { planTable } from "./plan-table.ts";

const { ALLOW } = RuleAction;
const calling = (domains: string[], port = 80, peers = hosts(1)) =>
  body([
    [ALLOW, 443, [], "out", { domains }],
    [ALLOW, port, peers],
  ]);
const many = (count: number, zone: string) =>
  Array.from({ length: count }, (_, at) => `n${at}.${zone}`);

/** Returns the IPv4 name sets that packets can reach from a chain. */
function setsBehind(table: CompiledTable, chain: string | undefined): string[] {
  const text = table.chains.find(({ name }) => name === chain)?.rules.join() ?? "";
  const targets = text.match(/(?<=jump )\w+/g) ?? [];
  return [
    ...(text.match(/name4_\w+/g) ?? []),
    ...targets.flatMap((each) => setsBehind(table, each)),
  ];
}

it("lists as clients only the guests whose policies have domains", () => {
  const source = guests([calling(["b.test"]), calling([]), "closed"], {
    bodies: [calling(["a.test"])],
  });
  expect(compile(source).names).toEqual({
    patterns: ["a.test", "b.test"],
    clients: ["10.244.0.1"],
    otherGuests: ["10.244.0.2", "10.244.0.3"],
  });
});

it("never shares a chain between rules that differ in their domains", () => {
  let before: CompiledTable | undefined;
  for (const letters of ["aaaab", "ccccb", "aaaaa", "bbbbb", "abcab"]) {
    const domains = [...letters].map((letter) => `${letter}.test`);
    const plan = planTable(
      guests(domains.map((each, at) => calling([each], 80 + at))),
      LINKS,
      before,
    );
    if (!plan.ok) throw new Error("the table was refused");
    const reached = [...plan.table.bindings.values()].map(({ outbound }) =>
      setsBehind(plan.table, outbound),
    );
    expect(reached, letters).toEqual(domains.map((each) => [nameSetName(each, "ip")]));
    before = plan.table;
  }
});

it("compiles nothing if only peers change beside a domain", () => {
  const before = compile(guests([calling(["a.test"])]));
  const plan = planTable(guests([calling(["a.test"], 80, hosts(2))]), LINKS, before);
  expect(plan).toMatchObject({ isCompiled: false, update: { scope: "elements" } });
});

describe("the limit of 1,024 patterns", () => {
  const [large, small] = [calling(many(1000, "large")), calling(many(24, "small"))];
  function install(bodies: GuestBody[], before?: CompiledTable): CompiledTable {
    const plan = planTable(guests(bodies), LINKS, before);
    if (!plan.ok) throw new Error("the table was refused");
    return plan.table;
  }
  const countSets = (table: CompiledTable) =>
    [...table.bindings.values()].map(({ outbound }) => setsBehind(table, outbound).length);

  it("counts a shared pattern once", () => {
    const table = install([large, small, calling(["n1.large"])]);
    expect(countSets(table)).toEqual([1000, 24, 1]);
    expect(table.names.omitted).toBeUndefined();
  });

  it("omits patterns of the largest new body", () => {
    const table = install([large, small, calling(["one.test"])]);
    expect(countSets(table)).toEqual([999, 24, 1]);
    expect(table.names.omitted).toEqual(["n999.large"]);
    expect(table.named.sets).toHaveLength(2048);
  });

  it.each([1, 4])(
    "keeps installed patterns, and gives freed room to %i waiting bodies",
    (count) => {
      const late = Array.from({ length: count }, (_, at) => calling(["one.test"], 80 + at));
      const full = install([large, small, ...late], install([large, small]));
      expect(countSets(full)).toEqual([1000, 24, ...late.map(() => 0)]);
      const freed = install([large, calling([]), ...late], full);
      expect(countSets(freed)).toEqual([1000, 0, ...late.map(() => 1)]);
      expect(freed.names.omitted).toBeUndefined();
    },
  );
});
