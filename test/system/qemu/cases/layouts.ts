import {
  findDifferences,
  fullScript,
  matchesModel,
  planUpdate,
  readLiveTable,
} from "@ringwall/nftables";
import { expect, it } from "vitest";
import { LAYOUTS } from "../../../support/kernel/table-layouts.ts";
import { nftCommand, type VirtualMachine } from "../machine/virtual-machine.ts";

/** Defines a test for each table layout. */
export function layoutCases(vm: () => VirtualMachine): void {
  it.each(LAYOUTS)("loads, updates and lists the table of $name", async ({ build }) => {
    const table = build(["198.51.100.1/32", "198.51.100.3/32", "2001:db8::/64"]);
    const next = build(["198.51.100.1/32", "198.51.100.5/32", "2001:db8::/64"]);
    const scripts = [fullScript(table), ...(planUpdate(table, next)?.transactions ?? [])];
    await vm().sh(...scripts.map(nftCommand));
    const live = readLiveTable(await vm().sh(`nft -j -n list table ${table.name}`));
    expect(live && matchesModel(next, live)).toBe(true);
    expect(findDifferences(next, live?.frame, live)).toEqual([]);
  });
}
