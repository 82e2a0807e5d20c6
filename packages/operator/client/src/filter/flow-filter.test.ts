import { create } from "@bufbuild/protobuf";
import type { ObservedFlow } from "@ringwall/analysis";
import { FlowPartySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import {
  flowGroupFilter,
  otherDirectionEnds,
  peerMatcher,
  recorderMatcher,
  recorderSelector,
  withRecordedWorkloads,
} from "./flow-filter.ts";
import { leftOutFinder } from "./left-out-workloads.ts";
import { partWordNotes } from "./part-word-notes.ts";

const labels = { role: "web" };
const FLEET = withRecordedWorkloads(
  [
    { id: "web-1", labels, mode: "enforced", state: "SYNCED", addresses: ["10.0.0.1"] },
    { id: "web-10", labels, mode: "enforced", state: "OFFLINE", addresses: ["10.0.0.10"] },
    { id: "n1__example__com", labels: {}, mode: "enforced", state: "SYNCED" },
  ],
  new Map([["web", labels]]),
);

describe("a filter for the remote end of flows", () => {
  const source = (cidr: string, party: object, names?: string[]) => ({
    cidr,
    party: create(FlowPartySchema, party),
    ...(names && { names }),
  });
  const SOURCES = {
    "web-1": source("10.0.0.1/32", { workload: "web-1", labels }),
    "web-10": source("10.0.0.10/32", { workload: "web-10", labels }),
    deleted: source("10.0.0.2/32", { workload: "web", labels }),
    node: source("10.0.0.3/32", { workload: "n1__example__com" }),
    office: source("192.0.2.0/24", { addressGroup: "office" }),
    named: source("198.51.100.1/32", {}, ["example.com", "www.example.com"]),
  };

  it.each([
    ["web-1", ["web-1"]],
    ["web", ["deleted"]],
    ["web-", ["web-1", "web-10"]],
    ["role = web !web-1", ["web-10", "deleted"]],
    ["state=offline", ["web-10"]],
    ["!role", ["node", "office", "named"]],
    ["role!=*", ["node", "office", "named"]],
    ["example.com", ["named"]],
    ["*.Example.com", ["named"]],
    ["group:office", ["office"]],
    ["192.0.2.7", ["office"]],
    ["!10.0.0.0/8 !group:office", ["named"]],
  ])("%j matches %j", (text, names) => {
    const isPeer = peerMatcher(text, FLEET);
    // The matcher reads only `source`.
    const found = Object.entries(SOURCES).filter(([, each]) =>
      isPeer({ source: each } as ObservedFlow),
    );
    expect(found.map(([name]) => name)).toEqual(names);
  });

  it.each([
    ["web", "mode=enforced", "", "", ["web"]],
    ["web", "10.0.0.0/8", "", "", ["web"]],
    ["web", "n2", "", "", ["web"]],
    ["web", "mode=enforced", "", "22", []],
    ["web", "mode=enforced web-", "", "", []],
    ["web", "mode!=enforced", "", "", []],
    ["web-10", "state=synced", "", "", []],
    ["web-1", "", "node=n2", "", ["web"]],
    ["web-1", "", "role=db mode=enforced", "", []],
    ["web-1", "", "192.0.2.7", "", []],
  ])(
    "%s with the filters %j, %j and port %j leaves out the deleted %j",
    (id, selector, peer, port, ids) => {
      const fleet = [
        ...FLEET,
        { id: "pod", labels, mode: "enforced", state: "SYNCED", node: "n2" },
      ];
      const flows = Object.values(SOURCES).map(
        (each) => ({ source: each, protocol: 6, port: 443 }) as ObservedFlow,
      );
      expect(leftOutFinder({ selector, peer, port }, fleet).inFlows(id, () => flows)).toEqual(ids);
    },
  );
});

it.each([
  ["role != db role=web", "role=web role!=db", FLEET.map(({ id }) => id)],
  ["role=web 10.0.0.10", "role=web", ["web-10"]],
  ["role=web state!=synced", "role=web", ["web-10", "web"]],
  ["state=SYNCED role!=web", "", ["n1__example__com"]],
  ["role!=*", "", ["n1__example__com"]],
  ["we", "", ["web-1", "web-10", "web"]],
])("the filter %j asks the flow-keeper for %j, and keeps %j", (text, selector, ids) => {
  expect(recorderSelector(text)).toBe(selector);
  expect(FLEET.map(({ id }) => id).filter(recorderMatcher(text, FLEET))).toEqual(ids);
});

it("the other direction keeps each filter on its end, and adds the workloads' own denials", () => {
  const own = { selector: "role=db", workload: "", peer: "" };
  expect(otherDirectionEnds(own)).toEqual([{ selector: "", workload: "", peer: "role=db" }, own]);
  expect(otherDirectionEnds({ selector: "", workload: "db-1", peer: "web" })).toEqual([
    { selector: "web", workload: "", peer: "db-1" },
  ]);
});

describe("the filter for groups", () => {
  it.each([
    ["role=web", { selector: "role=web", ids: [] }],
    ["web-1", { selector: "", ids: ["web-1"] }],
    ["role=web mode=enforced", { selector: "role=web", ids: ["web-1", "web-10"] }],
    ["role=db mode=enforced", undefined],
  ])("of %j is %j", (text, filter) => {
    expect(flowGroupFilter(text, FLEET)).toEqual(filter);
  });

  it("refuses more ids than fit in a request", () => {
    const pod = { labels, mode: "enforced", state: "SYNCED" };
    const fleet = Array.from({ length: 20_000 }, (_, at) => ({
      ...pod,
      id: `${at}`.padEnd(60, "x"),
    }));
    expect(() => flowGroupFilter("mode=enforced", fleet)).toThrow("narrow the filter");
  });
});

it.each([
  ["eb-10", true, ['"eb-10" is read as part of an id, and matches web-10; only the whole id']],
  ["eb-10", false, []],
  ["web-1 !role example.com", true, []],
  ["!eb", false, [`excludes web-1 and 2 others; for "has no such label", write 'eb!=*'`]],
  ["!eb role=db", false, []],
])("the filter %j, with exact ids %j, has the notes %j", (text, areIdsExact, notes) => {
  expect(partWordNotes(text, FLEET, { areIdsExact })).toEqual(
    notes.map((note) => expect.stringContaining(note)),
  );
});
