import { create, toBinary } from "@bufbuild/protobuf";
import { evaluateFlows } from "@ringwall/nftables";
import {
  FlowPageSchema,
  FlowVerdict,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { beforeEach, expect, it } from "vitest";
import { attachNames } from "./flow-names.ts";
import { DAY_S, DayPage, keysOf } from "./journal/day-page.ts";
import { dayReport } from "./journal/day-report.ts";
import { FlowJournal } from "./journal/flow-journal.ts";
import { decodeJournal, encodeJournal } from "./journal/journal-file.ts";
import { encodePageParts } from "./journal/page-messages.ts";
import { sinceName } from "./tables/recording-layout.ts";
import { MORNING_S } from "./testing/hand-clock.ts";

const { ALLOWED, NOT_ALLOWED, UNKNOWN } = FlowVerdict;
const KEY = { source: "192.0.2.0", length: 32, protocol: 6, port: 443 };
let journal: FlowJournal;

beforeEach(() => {
  journal = new FlowJournal("boot");
});

/** Adds a reading while every address has these names. Returns the names of today's flows. */
async function read(packets: number, names: string[], keys = [KEY], laterS = 0) {
  const members = keys.map((key) => ({ ...key, packets, idleS: laterS }));
  const reading = {
    table: sinceName(MORNING_S, "a"),
    members,
    answered: new Map(),
    lost: 0,
    lostAnswers: 0,
  };
  journal.addReading(reading, MORNING_S + laterS);
  const namesOf = async (addresses: readonly string[]) =>
    new Map(addresses.map((each) => [each, names]));
  await attachNames([journal], { isActive: true, namesOf });
  return keysOf(journal.today).map((flow) => flow.names);
}

it("names a single address only when it has traffic, and keeps the names in the journal", async () => {
  const keys = [KEY, { ...KEY, length: 24 }];
  await read(1, ["b.test"], keys);
  await read(1, ["idle.test"], keys);
  journal = decodeJournal(encodeJournal(journal), "boot");
  expect(await read(2, ["a.test"], keys)).toEqual([["a.test", "b.test"], undefined]);
});

it("makes a page due for each of a flow's first four names, and for no further one", async () => {
  const news = new Set<number | undefined>();
  for (let at = 1; at < 10; at++) {
    const [names] = await read(at, [`n${at}.test`]);
    expect(names).toHaveLength(Math.min(at, 4));
    news.add(journal.today?.news);
  }
  expect(news.size).toBe(4);
});

it("keeps the name of a connection that is still open on the next day", async () => {
  await read(1, ["a.test"]);
  await read(1, [], [KEY], DAY_S);
  journal.recordOpenFlows([{ ...KEY, count: 1 }], MORNING_S + DAY_S);
  expect(keysOf(journal.today)).toEqual([{ ...KEY, lastS: MORNING_S + DAY_S, names: ["a.test"] }]);
});

it("bounds a page and its parts when all names are long", async () => {
  const names = [..."abcd"].map((letter) => `${`${letter.repeat(60)}.`.repeat(4)}test`);
  await read(
    1,
    names,
    Array.from({ length: 2000 }, (_, port) => ({ ...KEY, port })),
  );
  const parts = encodePageParts({ report: dayReport(new DayPage(0, 0), journal.today), id: 1n });
  expect(parts.flatMap(({ outboundFlows }) => outboundFlows)).toHaveLength(2000);
  expect(parts.length).toBeLessThan(6);
  for (const part of parts) expect(toBinary(FlowPageSchema, part).length).toBeLessThan(192 * 1024);
});

it("evaluates a flow by its names, and as unknown if a rule needs what it lacks", () => {
  const { INBOUND, OUTBOUND } = RuleDirection;
  const rule = (ruleId: string, direction: RuleDirection, ...peerCidrs: string[]) => ({
    match: { ruleId, peerCidrs, protocol: Protocol.TCP },
    direction,
    tier: RuleTier.ORDINARY,
    action: RuleAction.ALLOW,
  });
  const policy = create(WorkloadPolicySchema, {
    orderedRules: [
      { ...rule("vpn", INBOUND, "0.0.0.0/0"), interfaces: ["wg0"] },
      { ...rule("api", OUTBOUND), domains: ["*.test"] },
      { ...rule("rest", OUTBOUND, "0.0.0.0/0"), order: 1, action: RuleAction.DENY },
    ],
  });
  const sent = [["a.test"], ["a.example"], []].map((names) => ({ ...KEY, names }));
  const found = [
    ...evaluateFlows(policy, [], sent, OUTBOUND),
    ...evaluateFlows(policy, [], [KEY]),
    ...evaluateFlows(policy, [], [KEY], INBOUND, "guest"),
  ];
  expect(found.map(({ verdict }) => verdict)).toEqual([
    ALLOWED,
    NOT_ALLOWED,
    UNKNOWN,
    UNKNOWN,
    NOT_ALLOWED,
  ]);
});
