import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { createSourceDrops, FleetAddressChangeSchema, SourceDropKind } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { matchesAnySource, parseAnySource } from "./any-source.ts";
import { DropReport } from "./drop-report.ts";
import { changeFleetAddresses, FleetAddressFile } from "./fleet-addresses.ts";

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

it("--any-source takes ids and their beginnings, and for pods only within a namespace", () => {
  const patterns = parseAnySource("vpn_gateway-*, net_router", true);
  const ids = ["vpn_gateway-7", "net_router", "net_router-2", "vpn-2_gateway-7"];
  expect(ids.filter((id) => matchesAnySource(patterns, id))).toEqual(ids.slice(0, 2));
  expect(parseAnySource("router*", false)).toEqual(["router*"]);
  for (const text of ["vpn*", "*", "*_gateway", "vpn/gateway"]) {
    expect(() => parseAnySource(text, true)).toThrow(`"${text}" must be NAMESPACE_POD`);
  }
});

it("the fleet's addresses follow a gateway's changes, without invalid entries", () => {
  const change = (known, fields) =>
    changeFleetAddresses(known, create(FleetAddressChangeSchema, fields));
  const added = ["10.0.0.1", "FD00::1", "10.244.1.0/24", "10.0.0.0/33", "x; flush ruleset"];
  const first = change(undefined, { isWhole: true, added, addedNodes: ["10.0.0.1"] });
  expect(first).toEqual({
    all: ["10.0.0.1/32", "fd00::1/128", "10.244.1.0/24"],
    nodes: ["10.0.0.1/32"],
  });
  expect(change(first, { removed: ["10.0.0.1", "FD00::1"], removedNodes: ["10.0.0.1"] })).toEqual({
    all: ["10.244.1.0/24"],
    nodes: [],
  });
  expect(change(first, { isWhole: true, added: ["10.0.0.2"] }).all).toEqual(["10.0.0.2/32"]);
});

it("the next process reads them from the disk, and warns of a damaged file", async () => {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-fleet-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const sent = { all: ["10.0.0.1/32"], nodes: [] };
  await new FleetAddressFile(directory).follow(sent);
  expect(await new FleetAddressFile(directory).follow()).toEqual(sent);
  await writeFile(join(directory, "fleet-addresses.json"), "{");
  const warnings = [];
  expect(
    (await new FleetAddressFile(directory, (text) => warnings.push(text)).follow()).all,
  ).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining("is damaged")]);
});
