import { create } from "@bufbuild/protobuf";
import { type FlowPage, FlowPageSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { PageAssembler } from "./page-assembler.ts";

const part = (part: number, parts: number, more: { readonly id?: bigint; readonly day?: number }) =>
  create(FlowPageSchema, {
    id: 1n,
    day: 20_000,
    ...more,
    part,
    parts,
    ruleIds: [`rule-${part}`],
    flows: [{ port: part, rule: 1 }],
    outboundFlows: [{ deniedBy: 1 }],
  });
const seen = (page: FlowPage | undefined) =>
  page?.flows.map(({ port, rule }) => `${port} ${page.ruleIds[rule - 1]}`);

describe("the parts of a flow page", () => {
  it("are assembled once all have arrived, despite reordering and duplicates", () => {
    const pages = new PageAssembler();
    const taken = [2, 0, 2, 1].map((at) => pages.add("db-1", part(at, 3, {})));
    expect(taken.map(seen)).toEqual([
      undefined,
      undefined,
      undefined,
      ["0 rule-0", "1 rule-1", "2 rule-2"],
    ]);
  });

  it("keep their outbound flows and the rules that deny them", () => {
    const pages = new PageAssembler();
    pages.add("db-1", part(0, 2, {}));
    const page = pages.add("db-1", part(1, 2, {}));
    const denying = page?.outboundFlows.map(({ deniedBy }) => page.ruleIds[deniedBy - 1]);
    expect(denying).toEqual(["rule-0", "rule-1"]);
  });

  it("are never combined across two transmissions", () => {
    const pages = new PageAssembler();
    expect(pages.add("db-1", part(0, 2, {}))).toBeUndefined();
    expect(pages.add("db-1", part(1, 2, { id: 2n }))).toBeUndefined();
    expect(seen(pages.add("db-1", part(0, 2, { id: 2n })))).toEqual(["0 rule-0", "1 rule-1"]);
  });

  it("are evicted, oldest transmission first, when a host overfills the buffer", () => {
    const pages = new PageAssembler();
    pages.add("db-1", part(0, 2, {}));
    for (let day = 1; day <= 4; day += 1) {
      for (let at = 0; at < 63; at += 1) pages.add("bad-1", part(at, 64, { day }));
    }
    pages.add("db-2", part(0, 2, {}));
    for (let at = 0; at < 63; at += 1) pages.add("bad-1", part(at, 64, { day: 5 }));
    expect(pages.add("db-1", part(1, 2, {}))).toBeUndefined();
    expect(seen(pages.add("db-2", part(1, 2, {})))).toEqual(["0 rule-0", "1 rule-1"]);
  });
});
