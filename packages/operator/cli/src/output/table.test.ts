import { describe, expect, it } from "vitest";
import { choosePaint } from "./paint.ts";
import { renderTable } from "./table.ts";

interface Row {
  readonly name: string;
  readonly text: string;
  readonly count: string;
}

const COLUMNS = [
  { title: "NAME", cell: (row: Row) => row.name },
  { title: "COUNT", cell: (row: Row) => row.count, align: "right" as const },
  { title: "TEXT", cell: (row: Row) => row.text, flexible: true },
];

describe("renderTable", () => {
  it("aligns columns without trailing whitespace", () => {
    const rows = [
      { name: "web-1", count: "9", text: "" },
      { name: "db", count: "120", text: "primary" },
    ];
    expect(renderTable(COLUMNS, rows)).toEqual([
      "NAME   COUNT  TEXT",
      "web-1      9",
      "db       120  primary",
    ]);
  });

  it("wraps flexible columns to the terminal width without losing text", () => {
    const rows = [{ name: "web-1", count: "9", text: "app=shop env=prod role=web tier=two" }];
    expect(renderTable(COLUMNS, rows, 34)).toEqual([
      "NAME   COUNT  TEXT",
      "web-1      9  app=shop env=prod",
      "              role=web tier=two",
    ]);
  });

  it("shares the width between flexible columns and truncates cells after four lines", () => {
    const cell = (row: Row) => row.text;
    const both = ["TEXT", "MORE"].map((title) => ({ title, cell, flexible: true }));
    const rows = [{ name: "", count: "", text: "0123456789 ".repeat(12).trimEnd() }];
    const lines = renderTable(both, rows, 34);
    expect(lines).toHaveLength(5);
    expect(lines[1]).toBe("0123456789        0123456789");
    expect(lines[4]).toMatch(/^0123456789 .*… +0123456789 .*…$/);
  });

  it("never truncates a column marked `whole`", () => {
    const reason = { title: "WHY", cell: (row: Row) => row.text, flexible: true, whole: true };
    const rows = [{ name: "", count: "", text: "0123456789 ".repeat(12).trimEnd() }];
    expect(renderTable([reason], rows, 24).slice(1)).toEqual(
      Array.from({ length: 6 }, () => "0123456789 0123456789"),
    );
  });

  it("ignores colour codes when measuring cells", () => {
    const paint = choosePaint({ isTerminal: true, wanted: true, environment: {} });
    const rows = [
      { name: paint.bold("web-1"), count: "1", text: "x" },
      { name: "db", count: "1", text: "y" },
    ];
    const [, first = "", second = ""] = renderTable(COLUMNS, rows);
    expect(first.replace(paint.bold("web-1"), "web-1").indexOf("x")).toBe(second.indexOf("y"));
  });

  it("collapses a multi-line cell to one line", () => {
    const rows = [{ name: "web-1", count: "1", text: "refused:\n  line 3: no such set\n  ^^^" }];
    expect(renderTable(COLUMNS, rows)[1]).toBe("web-1      1  refused: line 3: no such set ^^^");
  });
});

describe("a table that is too wide for the terminal", () => {
  const addresses = Array.from(
    { length: 30 },
    (_unused, at) => `[2001:db8:85a3:8d3:1319:8a2e:370:${at}]:8080`,
  );
  const rows = [
    {
      name: "checkout-gateway-7d9f8b6c5d",
      count: "10.200.100.250:65535",
      text: addresses.join(" "),
    },
    { name: "db", count: "1", text: addresses[0] ?? "" },
  ];

  it("fits every width, and shows only whole words", () => {
    const whole = [
      "NAME",
      "COUNT",
      "TEXT",
      "…",
      ...addresses,
      ...rows.flatMap(({ name, count }) => [name, count]),
    ];
    for (let width = 44; width <= 200; width += 1) {
      const lines = renderTable(COLUMNS, rows, width);
      const words = lines.join(" ").trim().split(/\s+/);
      expect(lines.filter((line) => line.length > width)).toEqual([]);
      expect(words.filter((word) => !whole.includes(word))).toEqual([]);
      expect(words).toEqual(expect.arrayContaining([rows[0]?.count, addresses[0], "…"]));
    }
  });

  it("moves a note below its row, and adds no line for an empty one", () => {
    const columns = [...COLUMNS.slice(0, 2), { title: "", cell: (row: Row) => row.text }];
    const noted = [
      { name: "web-1", count: "9", text: "cannot reach 10.0.0.1:4222" },
      { name: "db", count: "1", text: "" },
    ];
    expect(renderTable(columns, noted, 30)).toEqual([
      "NAME   COUNT",
      "web-1      9",
      "  cannot reach 10.0.0.1:4222",
      "db         1",
    ]);
  });
});

describe("a very long table", () => {
  it("renders 200,000 rows without overflowing the stack", () => {
    const rows = Array.from({ length: 200_000 }, () => "a");
    const columns = [{ title: "NAME", cell: (row: string) => row, flexible: true }];
    expect(renderTable(columns, rows, 80)).toHaveLength(200_001);
  }, 120_000);
});
