import { describe, expect, it } from "vitest";
import { planRebalance } from "./slot-rebalance.ts";

const SLOTS = ["s.0", "s.1", "s.2", "s.3", "s.4"];

function share(instance: string, owners: Readonly<Record<string, string>>, owned: string[] = []) {
  return planRebalance({
    slots: SLOTS,
    instance,
    live: ["a", "b"],
    owned: new Set(owned),
    pending: new Map(),
    ownerOf: (slot) => owners[slot] ?? "",
  });
}

describe("planRebalance", () => {
  it("makes instances that start together claim different slots first", () => {
    expect(share("a", {}).claim).toEqual(["s.0", "s.2", "s.4"]);
    expect(share("b", {}).claim).toEqual(["s.1", "s.3", "s.0"]);
  });

  it("claims the slots of a dead instance but none of a live one", () => {
    const owners = { "s.0": "dead", "s.1": "b", "s.2": "b", "s.3": "b", "s.4": "dead" };
    expect(share("a", owners)).toEqual({ release: [], claim: ["s.0", "s.4"] });
  });

  it("releases the slots above its share and claims none", () => {
    const owners = Object.fromEntries(SLOTS.map((slot) => [slot, "a"]));
    expect(share("a", owners, SLOTS)).toEqual({ release: ["s.3", "s.4"], claim: [] });
  });

  it("reclaims slots still recorded as its own, and releases those above its share", () => {
    const owners = Object.fromEntries(SLOTS.map((slot) => [slot, "a"]));
    const expected = { release: ["s.3", "s.4"], claim: ["s.1", "s.2"] };
    expect(share("a", owners, ["s.0"])).toEqual(expected);
  });
});
