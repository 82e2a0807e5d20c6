import { expect, it } from "vitest";
import { GUEST_FLOW_LAYOUT } from "../guests/guest-layout.ts";
import { INBOUND_LAYOUT, INBOUND_LAYOUT_ON_NODE } from "./inbound-layout.ts";
import { outboundTableLayout } from "./outbound-layout.ts";

const LAYOUTS = [INBOUND_LAYOUT, outboundTableLayout(["udp dport 53"]), GUEST_FLOW_LAYOUT];

// If a layout has to change, add the released one to its `upgradesFrom`.
it("keeps the released layouts, so that an upgrade leaves no gap", () => {
  expect(LAYOUTS.map(({ hash }) => hash)).toEqual(["72457252", "b2e71c79", "acd4b7de"]);
  expect(GUEST_FLOW_LAYOUT.upgradesFrom?.map(({ hash }) => hash)).toEqual(["765d834d", "fb6ad126"]);
  expect(INBOUND_LAYOUT.upgradesFrom?.map(({ hash }) => hash)).toContain("3fbe839f");
  expect(INBOUND_LAYOUT_ON_NODE.hash).toBe("fe2b7351");
  expect(INBOUND_LAYOUT_ON_NODE.upgradesFrom?.map(({ hash }) => hash)).toContain("0ad2a5b4");
});

it("has no typed set or anonymous map, which crash an older nft on the same host", () => {
  expect(JSON.stringify(LAYOUTS)).not.toMatch(/\btype ipv[46]_addr|\bv?map \{/);
});
