import { create } from "@bufbuild/protobuf";
import { FlowPartySchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { SourceInterner } from "./source-interner.ts";

function hold(sources: SourceInterner, change: object = {}) {
  const party = { workload: "a", labels: { app: "web" }, others: [{ workload: "b" }], ...change };
  return sources.hold("10.0.0.1/32", create(FlowPartySchema, party), []);
}

it("shares a source until its last reference is released", () => {
  const sources = new SourceInterner();
  const first = hold(sources);
  sources.release(hold(sources));
  expect(hold(sources)).toBe(first);
  sources.release(first);
  sources.release(first);
  expect(hold(sources)).not.toBe(first);
});

it.each([
  { labels: { app: "db" } },
  { labels: { app: "web", tier: "edge" } },
  { addressGroup: "office" },
  { others: [{ workload: "c" }] },
  { others: [{ workload: "b", labels: { app: "db" } }] },
])("keeps a party with %j apart, and counts its references separately", (change) => {
  const sources = new SourceInterner();
  const [first, second] = [hold(sources), hold(sources, change)];
  expect(second.party).toMatchObject(change);
  sources.release(first);
  expect(hold(sources, change)).toBe(second);
});
