import { describe, expect, it } from "vitest";
import { editUnit, newUnit } from "./edit-unit.ts";

describe("editUnit", () => {
  it("changes only one use of an anchor, and keeps numbers as typed and CRLF line ends", () => {
    const unit = (labels: string) =>
      `kind: Inventory\nname: a # note\nlabels:\n${labels}`.replaceAll("\n", "\r\n");
    expect(editUnit(unit("\tx: &v 010\n\ty: *v\n"), { labels: { x: "b" } })).toBe(
      unit('  x: b\n  y: "010"\n'),
    );
  });

  it("sets labels and mode and keeps comments", () => {
    const text = "kind: Inventory\nname: db-1 # the primary\nworkload: db-1\n";
    expect(editUnit(text, { labels: { role: "db" }, mode: "enforced" })).toBe(
      "kind: Inventory\nname: db-1 # the primary\nworkload: db-1\nlabels:\n  role: db\nmode: enforced\n",
    );
  });

  it("replaces and removes labels; an empty map is dropped", () => {
    const text = "kind: Inventory\nname: a\nworkload: a\nlabels:\n  role: db\n  tier: one\n";
    expect(editUnit(text, { labels: { role: "web" }, removeLabels: ["tier"] })).toBe(
      "kind: Inventory\nname: a\nworkload: a\nlabels:\n  role: web\n",
    );
    expect(editUnit(text, { removeLabels: ["tier", "role"] })).toBe(
      "kind: Inventory\nname: a\nworkload: a\n",
    );
  });

  it("quotes values that YAML would read as something else", () => {
    expect(editUnit(newUnit("a", "a"), { labels: { version: "1.0", on: "true" } })).toBe(
      'kind: Inventory\nname: a\nworkload: a\nlabels:\n  version: "1.0"\n  on: "true"\n',
    );
  });
});
