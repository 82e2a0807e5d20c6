import { expect, it } from "vitest";
import { INBOUND_LAYOUT } from "./inbound-layout.ts";

// If the layout has to change, add this one to RELEASED_LAYOUTS in flow-table-upgrade.ts.
it("keeps the released layout of the inbound table, so that an upgrade leaves no gap", () => {
  expect(INBOUND_LAYOUT.hash).toBe("3fbe839f");
});
