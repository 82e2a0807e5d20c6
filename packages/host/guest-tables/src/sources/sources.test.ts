import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { FleetAddressChangeSchema } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { matchesAnySource, parseAnySource } from "./any-source.ts";
import { changeFleetAddresses, FleetAddressFile } from "./fleet-addresses.ts";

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
