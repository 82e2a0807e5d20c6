import { FlowGapKind } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type HostFlowStatus, missingEvidence } from "./evidence.ts";
import { FlowTable } from "./flow-table.ts";
import { DAY_S } from "./stored-day.ts";
import { dayRecord } from "./testing/records.ts";

const TODAY = 20_000;
const NOON_S = TODAY * DAY_S + DAY_S / 2;

const days = (...records: ReturnType<typeof dayRecord>[]) => {
  const table = new FlowTable();
  for (const record of records) table.put(record);
  return table.days("db");
};
const today = (id: bigint, untilS: number) =>
  dayRecord("db", TODAY, [], { id, untilUnixS: BigInt(untilS) });
const word = (pageId: number, untilS = NOON_S): HostFlowStatus => ({
  isOnline: true,
  pageId,
  untilS,
  heardS: NOON_S,
});
const kinds = (gaps: ReturnType<typeof missingEvidence>) => gaps.map(({ kind }) => kind);
const span = { sinceS: NOON_S - DAY_S, untilS: NOON_S };

describe("flow evidence", () => {
  it("is complete when pages are contiguous and the host's latest page has arrived", {
    tags: "core",
  }, () => {
    const known = days(dayRecord("db", TODAY - 1, []), today(7n, NOON_S - 3_000));
    expect(missingEvidence(known, word(7), span)).toEqual([]);
  });

  it("is incomplete while the host's latest page has not arrived", { tags: "core" }, () => {
    const known = days(dayRecord("db", TODAY - 1, []), today(7n, NOON_S - 3_000));
    const gaps = missingEvidence(known, word(8), span);
    expect(gaps).toMatchObject([{ fromUnixS: BigInt(NOON_S - 3_000), toUnixS: BigInt(NOON_S) }]);
  });

  it("ends where an offline host last reported its coverage", { tags: "core" }, () => {
    const known = days(dayRecord("db", TODAY - 1, []), today(7n, NOON_S - 3_000));
    const away = { ...word(7, NOON_S - 2_000), isOnline: false, heardS: NOON_S - 1_990 };
    expect(missingEvidence(known, away, span)).toMatchObject([
      { kind: FlowGapKind.OFFLINE, fromUnixS: BigInt(NOON_S - 2_000) },
    ]);
    expect(kinds(missingEvidence(known, undefined, span))).toEqual([FlowGapKind.OFFLINE]);
  });

  it("ends at the last contact with an offline host, even if its clock was ahead", {
    tags: "core",
  }, () => {
    const goneS = NOON_S - 2_000;
    const away = { ...word(7, goneS + 3_600), isOnline: false, heardS: goneS };
    const known = days(dayRecord("db", TODAY - 1, []), today(7n, goneS + 3_600));
    expect(missingEvidence(known, away, span)).toMatchObject([
      { kind: FlowGapKind.OFFLINE, fromUnixS: BigInt(goneS), toUnixS: BigInt(NOON_S) },
    ]);
  });

  it("is incomplete while a page from a host whose clock is ahead has not arrived", {
    tags: "core",
  }, () => {
    const known = days(today(6n, (TODAY + 1) * DAY_S), dayRecord("db", TODAY + 1, [], { id: 7n }));
    const recent = { ...span, sinceS: TODAY * DAY_S };
    expect(missingEvidence(known, word(7), recent)).toEqual([]);
    expect(kinds(missingEvidence(known, word(8), recent))).toEqual([FlowGapKind.ON_ITS_WAY]);
  });

  it("has one merged gap for consecutive days without a page", { tags: "core" }, () => {
    const gaps = missingEvidence(days(today(7n, NOON_S)), word(7), {
      sinceS: NOON_S - 7 * DAY_S,
      untilS: NOON_S,
    });
    expect(gaps).toMatchObject([
      {
        kind: FlowGapKind.NO_PAGE,
        fromUnixS: BigInt(NOON_S - 7 * DAY_S),
        toUnixS: BigInt(TODAY * DAY_S),
      },
    ]);
  });

  it("is missing entirely for a host that never sent a page", { tags: "core" }, () => {
    expect(kinds(missingEvidence([], word(0, 0), span))).toEqual([FlowGapKind.NO_PAGE]);
  });

  it("has gaps exactly where neither a page nor the host's latest report covers the time", {
    tags: "core",
  }, async () => {
    const minute = fc.integer({ min: 0, max: 3 * 1440 }).map((n) => (TODAY - 2) * DAY_S + n * 60);
    const page = fc.record({
      day: fc.integer({ min: TODAY - 2, max: TODAY }),
      a: minute,
      b: minute,
    });
    const said = fc.record({
      isOnline: fc.boolean(),
      pageId: fc.nat(4),
      untilS: minute,
      heardS: minute,
    });
    await fc.assert(
      fc.property(fc.array(page, { maxLength: 4 }), said, minute, minute, (pages, host, a, b) => {
        const [sinceS, untilS] = [Math.min(a, b), Math.max(a, b)];
        const known = days(
          ...pages.map(({ day, ...page }, at) => {
            const [from, until] = [Math.min(page.a, page.b), Math.max(page.a, page.b)];
            const cut = (time: number) => Math.min(Math.max(time, day * DAY_S), (day + 1) * DAY_S);
            const times = { fromUnixS: BigInt(cut(from)), untilUnixS: BigInt(cut(until)) };
            return dayRecord("db", day, [], { id: BigInt(at), ...times });
          }),
        );
        const gaps = missingEvidence(known, host, { sinceS, untilS });
        const last = known.at(-1);
        for (let second = sinceS; second < untilS; second += 60) {
          const isPaged = known.some(({ fromS, untilS: end }) => fromS <= second && second < end);
          const isTold =
            last !== undefined &&
            last.id >= host.pageId &&
            last.fromS <= second &&
            second < Math.min(host.untilS, (last.day + 1) * DAY_S);
          const isGap = gaps.some((gap) => gap.fromUnixS <= second && second < gap.toUnixS);
          expect(isGap).toBe(second >= host.heardS || (!isPaged && !isTold));
        }
      }),
    );
  });
});
