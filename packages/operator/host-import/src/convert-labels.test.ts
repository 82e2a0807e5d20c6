import { isLabelKey, isLabelValue } from "@ringwall/labels";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { convertLabels } from "./convert-labels.ts";
import { toLabelKey, toLabelValue } from "./label-text.ts";

/** Converts one host for each set of labels. The hosts are named `h0`, `h1` and so on. */
function convert(...hosts: readonly Record<string, string>[]) {
  const input = hosts.map((labels, index) => ({
    file: "hosts.csv",
    line: index + 1,
    name: `h${index}`,
    addresses: [],
    labels: new Map(Object.entries(labels)),
  }));
  const { entries, findings } = convertLabels({ entries: input, findings: [] });
  const byHost = entries.map(({ name, labels }) => [name, Object.fromEntries(labels)]);
  return { labels: Object.fromEntries(byHost), findings };
}

describe("label text", () => {
  // Rules select these results, so no release may change them.
  it.each([
    ["Prod", "Prod"],
    ["Ubuntu 22.04 (LTS)", "ubuntu-22.04-lts"],
    ["Große Straße, Malmö", "grosse-strasse-malmo"],
    ["東京", "130016b2"],
    ["東京 2", "2-a83e776e"],
  ])("converts %s to %s", (text, value) => {
    expect(toLabelValue(text)).toBe(value);
  });

  it("keeps long texts apart that differ only at the end", () => {
    const long = "a long name ".repeat(10);
    expect(toLabelValue(`${long}1`)).not.toBe(toLabelValue(`${long}2`));
  });

  it("makes a valid key and value of any text", () => {
    const text = fc.oneof(fc.string({ size: "medium" }), fc.string({ unit: "binary" }));
    fc.assert(
      fc.property(fc.constantFrom("", "group/"), text, (prefix, rest) => {
        expect(isLabelValue(toLabelValue(prefix + rest))).toBe(true);
        expect(isLabelKey(toLabelKey(prefix + rest))).toBe(true);
      }),
    );
  });
});

describe("convertLabels", () => {
  it("reports each conversion once, and makes no label of a placeholder", () => {
    const { labels, findings } = convert({ at: "New York" }, { at: "New  York" }, { at: "N/A" });
    expect(labels).toEqual({ h0: { at: "new-york" }, h1: { at: "new-york" }, h2: {} });
    expect(findings).toMatchObject([
      { line: 1, warning: true, message: '"New York" -> new-york' },
      { line: 3, warning: true, message: '"N/A" -> no label' },
    ]);
  });

  it.each<[string, Record<string, string>, Record<string, string>]>([
    ["value", { team: "c" }, { team: "C++" }],
    ["key", { "group/web-1": "true" }, { "group/Web 1": "true" }],
  ])("refuses a host whose converted %s would match another host's", (_what, valid, converted) => {
    const { labels, findings } = convert(valid, converted);
    expect(labels).toEqual({ h0: valid });
    expect(findings).toMatchObject([{ path: "h1", rule: "label-collision", warning: false }]);
  });
});
