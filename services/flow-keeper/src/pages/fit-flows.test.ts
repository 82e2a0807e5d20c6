import { create } from "@bufbuild/protobuf";
import { addressBytes, DAY_S, FlowTable, missingEvidence } from "@ringwall/analysis";
import { FlowGapKind, FlowPartySchema, FlowRecordSchema, FlowSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { fitFlows } from "./fit-flows.ts";

const DAY = 20_000;
const MORNING_S = DAY * DAY_S;

it("dropping a flow marks the rest of its day as a gap, because the flow may recur unreported", () => {
  const named = [1, 2, 3].map((hour) => ({
    party: create(FlowPartySchema, { workload: `w${hour}` }),
    flow: create(FlowSchema, {
      source: addressBytes(`10.0.0.${hour}`),
      prefixLength: 32,
      connections: 1n,
      firstUnixS: BigInt(MORNING_S + hour * 3_600),
      lastUnixS: BigInt(MORNING_S + hour * 3_600),
    }),
  }));
  const { flows, gap } = fitFlows(named, 2);
  expect(flows.map(({ party }) => party.workload)).toEqual(["w3", "w2"]);

  const nowS = MORNING_S + 10 * 3_600;
  const page = { day: DAY, id: 7n, fromUnixS: BigInt(MORNING_S), untilUnixS: BigInt(nowS) };
  const table = new FlowTable();
  const gaps = gap === undefined ? [] : [gap];
  table.put(create(FlowRecordSchema, { workload: "db", page: { ...page, gaps } }));
  const word = { isOnline: true, pageId: 7, untilS: nowS, heardS: nowS };
  const lastHour = { sinceS: nowS - 3_600, untilS: nowS };
  expect(missingEvidence(table.days("db"), word, lastHour)).toMatchObject([
    { kind: FlowGapKind.SET_FULL, lost: 1n },
  ]);
});
