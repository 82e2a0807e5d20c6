import { NO_NETWORK } from "@ringwall/host-network";
import { Conntrack } from "@ringwall/nftables";
import { GuestGapKind } from "@ringwall/wire";
import { afterEach, expect, it, vi } from "vitest";
import { MasqueradeFinder } from "./masquerade-finder.ts";

const [GUEST, LATER] = ["10.30.0.2", "10.30.0.3"];
const ASSUMED = { kind: GuestGapKind.MASQUERADED, exempt: [] };

/** Returns a finder whose nft runs `script`. After `recover`, it lists an empty ruleset. */
function withFaultyNft(script: string) {
  const nft = ["sh", "-c", script, "nft"];
  const warnings: string[] = [];
  const finder = new MasqueradeFinder({
    nft,
    conntrack: new Conntrack(["ip", "netns", "exec", "missing", "nft"]),
    commandOf: () => ["false"],
    read: async () => undefined,
    network: { read: async () => NO_NETWORK },
    warn: (message) => warnings.push(message),
  });
  const find = async (...addresses: string[]) => [...(await finder.find(addresses))];
  return { find, warnings, recover: () => nft.splice(2, 1, "echo {}") };
}

afterEach(() => void vi.useRealTimers());

it("assumes masquerading while nft fails, and warns once", async () => {
  const { find, warnings, recover } = withFaultyNft("echo broken >&2; exit 1");
  expect(await find(GUEST, "fe80::2")).toMatchObject([[GUEST, ASSUMED]]);
  expect(await find(LATER)).toMatchObject([[LATER, ASSUMED]]);
  expect(warnings).toEqual([expect.stringContaining("broken")]);
  recover();
  expect(await find(GUEST)).toEqual([]);
});

it("stops a listing that does not end, and assumes masquerading during a pause", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const { find, warnings, recover } = withFaultyNft("exec sleep 100");
  expect(await find(GUEST)).toMatchObject([[GUEST, ASSUMED]]);
  expect(warnings).toEqual([expect.stringContaining("nft took over 5 s")]);
  recover();
  expect(await find(LATER)).toMatchObject([[LATER, ASSUMED]]);
  vi.advanceTimersByTime(120_000);
  expect(await find(GUEST, LATER)).toEqual([]);
}, 60_000);
