import { describe, expect, it } from "vitest";
import { matrixAnswer } from "./answers/matrix.ts";
import { nowAnswer } from "./answers/now.ts";
import { workloadsAnswer } from "./answers/workloads.ts";
import { NotKnown } from "./fact.ts";
import { knownEstate } from "./testing/known-estate.ts";
import { MOST_AT_ONCE } from "./typed-filter.ts";

const ids = Array.from({ length: MOST_AT_ONCE + 1 }, (_, at) => `host-${at}`);
const estate = knownEstate(Object.fromEntries(ids.map((id, at) => [id, at < 9 ? "db" : "web"])));
const { live, picture } = estate;

describe(`a fleet of more than ${MOST_AT_ONCE} workloads`, () => {
  it("is counted in the Overview, with the workloads that need attention", () => {
    estate.degrade("host-7");
    expect(nowAnswer(live, picture)).toMatchObject({
      total: MOST_AT_ONCE + 1,
      states: { SYNCED: MOST_AT_ONCE, DEGRADED: 1 },
      needs: [{ kind: "degraded", subject: "host-7" }],
    });
  });

  it("is listed only once a filter narrows it", () => {
    const list = (filter: string) =>
      workloadsAnswer(live, picture, { filter, from: 0, count: 100 })?.matched;
    expect(() => list("")).toThrow(NotKnown);
    expect(() => list("")).toThrow("25,001 workloads match; the console shows at most 25,000");
    expect(list("role=db")).toBe(9);
  });

  it("has a matrix only once sources or destinations are filtered", () => {
    const rows = (callers: string, called: string) =>
      matrixAnswer(picture, { by: "role", callers, called })?.rows.map(({ key }) => key);
    expect(() => rows("", "")).toThrow(NotKnown);
    expect(rows("role=db", "")).toEqual(["db"]);
    expect(rows("", "role=db")).toEqual(["db", "web"]);
  });
});
