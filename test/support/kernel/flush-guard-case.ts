/** What a flush guard needs from a kernel. This case also runs in virtual machines, without vitest. */
import assert from "node:assert/strict";
import { release } from "node:os";
import {
  FlushGuard,
  fullScript,
  KernelSupport,
  parseAlwaysAccept,
  runNft,
  type Table,
  trafficOf,
} from "@ringwall/nftables";
import { compileGuestGuard } from "../../../packages/host/guest-tables/src/table/flush-guard.ts";
import { compileRuleset } from "../../../packages/host/host-table/src/table/compile.ts";
import { compileHostGuard } from "../../../packages/host/host-table/src/table/flush-guard.ts";
import { allowingOnly } from "./node-tables.ts";
import { EVERYBODY } from "./ordered-policies.ts";
import { quarantined } from "./quarantine-policies.ts";
import { guestTable } from "./table-layouts.ts";

const POLICY = allowingOnly(["in", 80, EVERYBODY], ["out", 80, EVERYBODY]);

function hostGuard(policy: typeof POLICY, isNode: boolean): Table | undefined {
  const options = {
    isNode,
    hasGuests: isNode,
    alwaysAccept: parseAlwaysAccept("vrrp,tcp/8000-8010@10.0.0.0/8"),
    fallback: parseAlwaysAccept("tcp/22").map(trafficOf),
    agent: { uid: 0, ports: [4222] },
  };
  return compileHostGuard(compileRuleset(policy, options), options);
}

/** Each list is the versions of one guard. */
const HISTORIES = [
  [hostGuard(POLICY, false), hostGuard(quarantined(POLICY, "node", "far"), true)],
  [
    { routed1: POLICY },
    { routed2: POLICY, bridged1: "open" } as const,
    { routed2: quarantined(POLICY, "routed2", "far") },
  ].map((guests) =>
    compileGuestGuard(guestTable(guests, { uplinks: ["eth0"], guestBridges: ["cni0"] })),
  ),
];

/** After each version and a flush, the guard must be listed like the same table that nft has loaded. */
export async function holdsFlushGuards(nft: readonly string[]): Promise<void> {
  const run = async (script: string): Promise<string> => {
    const { ok, output, errorText } = await runNft(nft, ["-f", "-"], script);
    assert(ok, errorText);
    return output;
  };
  const lines = (listing: string): string[] =>
    listing
      .split("\n")
      .map((line) => line.trim())
      .filter((line) => !/^(table |flags owner|$)/.test(line))
      .sort();
  const list = async () => (await runNft(nft, ["-s", "list", "ruleset"])).output;
  const hasOwners = !release().startsWith("5.10.");
  for (const history of HISTORIES) {
    const table = history[0]?.name ?? "";
    const guard = new FlushGuard({ table, nft, kernel: new KernelSupport(nft) });
    const expected: string[][] = [];
    for (const version of history) {
      assert(version);
      await run(`flush ruleset\n${fullScript(version)}`);
      expected.push(lines(await list()));
    }
    guard.activate(() => undefined);
    for (const [index, version] of history.entries()) {
      await run("flush ruleset\n");
      await guard.follow(version);
      await guard.reset();
      assert.equal(guard.pending, undefined);
      // A saved ruleset must load while the guard is held, and leave nothing of its own behind.
      await run(`flush ruleset\n${await list()}`);
      assert.deepEqual(lines(await list()), hasOwners ? expected[index] : []);
    }
    await guard.follow(undefined);
    assert.equal(await list(), "");
  }
}
