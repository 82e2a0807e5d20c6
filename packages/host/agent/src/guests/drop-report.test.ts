import { createSourceDrops, SourceDropKind } from "@ringwall/wire";
import { expect, it } from "vitest";
import { DropReport } from "./drop-report.ts";

const drops = (packets: number, address = "", workload = "vm") =>
  createSourceDrops({ workload, kind: SourceDropKind.TUNNEL, packets: BigInt(packets), address });

it("a guest that forges for a week causes few reports and one log line, and every packet is counted", () => {
  const [lines, texts] = [[], new Set()];
  let counted = 0;
  const report = new DropReport(
    (...line) => lines.push(line),
    (_, packets) => {
      counted += packets;
    },
  );
  const checks = 7 * 24 * 120;
  for (let check = 1; check <= checks; check += 1) {
    report.update([drops(check * 1000, `10.0.${check % 256}.1`)]);
    texts.add(report.entries.map(({ packets, address }) => `${packets} ${address}`).join());
  }
  expect([texts.size, lines.length, counted]).toEqual([15, 1, checks * 1000]);
  report.update([]);
  expect(report.entries).toEqual([]);
});

it("a report has one entry for each guest and kind, and a limited size", () => {
  const report = new DropReport();
  report.update([drops(1, "10.0.0.1"), drops(5, "10.0.0.2")]);
  expect(report.entries).toEqual([drops(6, "10.0.0.2")]);
  report.update(Array.from({ length: 5000 }, (_, at) => drops(1, "", `vm-${at}`)));
  expect(report.entries).toHaveLength(1000);
});
