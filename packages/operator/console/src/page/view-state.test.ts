import { describe, expect, it } from "vitest";
import { parseViewState, viewStateUrl } from "./view-state.ts";

describe("the console's URL state", () => {
  it.each([
    ["", { view: "now" }],
    [
      "?view=workloads&filter=role%3Dweb+env%3Dprod",
      { view: "workloads", filter: "role=web env=prod" },
    ],
    ["?view=nowhere", { view: "now" }],
  ])("reads %j", (search, place) => {
    expect(parseViewState(search)).toEqual(place);
  });

  it("round-trips and omits empty parameters", () => {
    const place = { view: "talk", by: "role", callers: "app=a|b c=d&e", called: "" } as const;
    const address = viewStateUrl(place);
    expect(address).not.toContain("called");
    expect(parseViewState(address.slice(1))).toEqual({
      view: "talk",
      by: "role",
      callers: "app=a|b c=d&e",
    });
  });

  it("is / for the default view", () => {
    expect(viewStateUrl({ view: "now" })).toBe("/");
  });
});
