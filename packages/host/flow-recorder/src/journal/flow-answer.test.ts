import { FlowAnswer } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { FlowTableReading } from "../tables/parse-flow-table.ts";
import { sinceName } from "../tables/recording-layout.ts";
import type { ObservedFlow } from "./day-page.ts";
import { classifyAnswer } from "./flow-answer.ts";

const { ANSWERED, EPHEMERAL, UNANSWERED, UNSPECIFIED } = FlowAnswer;
const TABLE_S = 1_700_000_000;
const NOW_S = TABLE_S + 3_600;

function answer(port: number, known: Partial<FlowTableReading>, more: Partial<ObservedFlow> = {}) {
  const flow = {
    key: { source: "10.0.0.2", length: 32, protocol: 17, port },
    connections: 1,
    open: 0,
    firstS: NOW_S - 30,
    lastS: NOW_S,
    answer: UNSPECIFIED,
    ...more,
  };
  const reading = {
    table: sinceName(TABLE_S, "a"),
    members: [],
    answered: new Map(),
    lost: 0,
    lostAnswers: 0,
    ...known,
  };
  return classifyAnswer(flow, { reading, nowS: NOW_S, answerLostS: 0 });
}

describe("classifyAnswer", () => {
  const closed = { openUdp: new Map<string, number>() };
  const past = { openUdp: new Map([["17 40000", 10]]), listening: new Set<string>() };

  it("counts UDP as answered only if the port was open or published during the flow", () => {
    expect(answer(514, closed)).toBe(UNANSWERED);
    expect(answer(514, { openUdp: new Map([["17 514", 10]]) })).toBe(ANSWERED);
    expect(answer(514, { openUdp: new Map([["17 514", 600]]) })).toBe(UNANSWERED);
    expect(answer(514, { ...closed, published: new Set(["17 514"]) })).toBe(ANSWERED);
  });

  it("never calls UDP unanswered without a socket lookup that covers the flow", () => {
    expect(answer(514, {})).toBe(UNSPECIFIED);
    expect(answer(514, closed, { firstS: TABLE_S - 60 })).toBe(UNSPECIFIED);
  });

  it("calls a high port ephemeral only if it closed after brief use", () => {
    expect(answer(40_000, past)).toBe(EPHEMERAL);
    expect(answer(40_000, past, { firstS: NOW_S - 900 })).toBe(ANSWERED);
    expect(answer(40_000, { ...past, published: new Set(["17 40000"]) })).toBe(ANSWERED);
    expect(answer(40_000, { openUdp: past.openUdp })).toBe(ANSWERED);
    expect(answer(514, past, { answer: ANSWERED })).toBe(ANSWERED);
  });

  it("counts a high port again when its service is back", () => {
    const back = { ...past, listening: new Set(["17 40000"]) };
    expect(answer(40_000, back, { answer: EPHEMERAL })).toBe(ANSWERED);
  });
});
