import { baseChain, formatTerms, fullScript } from "@ringwall/nftables";
import { RuleAction } from "@ringwall/wire";
import { expect, it } from "vitest";
import {
  deadlinesOf,
  deadlineTerms,
  replaceTimers,
  timerSets,
} from "../../../../packages/host/host-table/src/deadlines/timers.ts";
import { nftCommand, type VirtualMachine } from "../machine/virtual-machine.ts";

const TABLE = "inet deadlines";
const HOUR_S = 3600;

/** Defines the tests of the matches by which rules end. */
export function deadlineCases(vm: () => VirtualMachine): void {
  it.each([
    { action: RuleAction.ALLOW, clockLeftS: HOUR_S, timerMs: HOUR_S * 1000, matches: true },
    { action: RuleAction.ALLOW, clockLeftS: HOUR_S, timerMs: 1, matches: false },
    { action: RuleAction.ALLOW, clockLeftS: -1, timerMs: HOUR_S * 1000, matches: false },
    { action: RuleAction.DENY, clockLeftS: -1, timerMs: HOUR_S * 1000, matches: true },
    { action: RuleAction.DENY, clockLeftS: HOUR_S, timerMs: 1, matches: true },
    { action: RuleAction.DENY, clockLeftS: -1, timerMs: 1, matches: false },
  ])(
    "action $action, with $clockLeftS s by the clock and $timerMs ms by the timer",
    async ({ action, clockLeftS, timerMs, matches }) => {
      const rule = { action, expiresUnixS: Number(await vm().sh("date +%s")) + clockLeftS };
      const deadlines = deadlinesOf([rule]);
      const rules = deadlineTerms(rule).map((terms) => `${formatTerms(terms)} counter`);
      const chains = [baseChain("input", { hook: "input", priority: -500 }, rules)];
      const table = { name: TABLE, addressSets: [], dynamicSets: timerSets(deadlines), chains };
      const timers = (leftMs: number) => {
        const nowMs = rule.expiresUnixS * 1000 - leftMs;
        return replaceTimers(TABLE, deadlines.values(), { earliestMs: nowMs, latestMs: nowMs });
      };
      const inNamespace = (script: string) =>
        nftCommand(script).replace("\nnft -f", "\nip netns exec deadlines nft -f");
      const listed = await vm().sh(
        "ip netns add deadlines; ip -n deadlines link set lo up",
        inNamespace(fullScript(table) + timers(1000 * HOUR_S * 24 * 400)),
        inNamespace(timers(timerMs)),
        "sleep 0.2; ip netns exec deadlines ping -c 1 127.0.0.1 >/dev/null",
        `ip netns exec deadlines nft list table ${TABLE}; ip netns delete deadlines`,
      );
      expect(/counter packets [1-9]/.test(listed), listed).toBe(matches);
    },
  );
}
