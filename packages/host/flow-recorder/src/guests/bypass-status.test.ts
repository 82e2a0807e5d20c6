import { createGuestGap, GuestGapKind } from "@ringwall/wire";
import { expect, it } from "vitest";
import { bypassOf } from "./bypass-status.ts";

it("one guest's bypass leaves no gap in the flows of the others", () => {
  const gaps = [
    createGuestGap({ workload: "a", kind: GuestGapKind.BYPASS, detail: "macvlan" }),
    createGuestGap({ workload: "b", kind: GuestGapKind.MASQUERADED, detail: "NAT" }),
  ];
  const status = { problem: "", gaps };
  expect(["a", "b", "c"].map((guest) => bypassOf(status, guest))).toEqual(["macvlan", "", ""]);
  expect(bypassOf({ problem: "nft is missing", gaps }, "c")).toBe("nft is missing");
});
