import { isLabelKey, isLabelValue } from "@ringwall/labels";
import * as fc from "fast-check";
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

  it("makes a valid key and value of any text", async () => {
    const text = fc.oneof(fc.string({ size: "medium" }), fc.string({ unit: "binary" }));
    await fc.assert(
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

  it("refuses the rarer spellings of a value", () => {
    const { labels, findings } = convert(
      { env: "Lab" },
      { env: "lab" },
      { env: "LAB" },
      { env: "lab" },
    );
    expect(labels).toEqual({ h1: { env: "lab" }, h3: { env: "lab" } });
    expect(findings).toMatchObject([
      { path: "h0", rule: "label-collision", message: expect.stringContaining("differ in case") },
      { path: "h2", rule: "label-collision", warning: false },
    ]);
  });

  it.each([
    ["#REF!", "error value"],
    ["#DIV/0!", "error value"],
    ["#N/A", "error value"],
    ["#NAME?", "error value"],
    ["#¡VALOR!", "error value"],
    ["Err:502", "error value"],
    ["#####", "error value"],
    ["prod # checked", "comment"],
    ["prod #checked", "comment"],
    ["prod ; checked", "comment"],
    ["!prod", '"!"'],
    ["prod?", '"?"'],
    ["(prod?)", '"?"'],
    ["-1", '"-"'],
    ["C++", '"+"'],
    ["=B2", '"="'],
    ["web, db", "a list"],
  ])("refuses %s, which would say something else as a label", (text, cause) => {
    const { labels, findings } = convert({ at: "web" }, { at: text });
    expect(labels).toEqual({ h0: { at: "web" } });
    expect(findings).toMatchObject([
      { path: "h1", rule: "label-value", warning: false, message: expect.stringContaining(cause) },
    ]);
  });

  it.each(["Rack #4", "#4", "50%", "$12", "R&D", "Acme Inc.", "/eu/web", "Malmö, Sweden", "✓"])(
    "converts %s",
    (text) => {
      expect(convert({ at: text }).labels).toEqual({ h0: { at: toLabelValue(text) } });
    },
  );

  it.each<[string, Record<string, string>, Record<string, string>]>([
    ["value", { team: "r-d" }, { team: "R&D" }],
    ["key", { "group/web-1": "true" }, { "group/Web 1": "true" }],
  ])("refuses a host whose converted %s would match another host's", (_what, valid, converted) => {
    const { labels, findings } = convert(valid, converted);
    expect(labels).toEqual({ h0: valid });
    expect(findings).toMatchObject([{ path: "h1", rule: "label-collision", warning: false }]);
  });
});
