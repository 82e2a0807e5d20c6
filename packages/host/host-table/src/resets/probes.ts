import { setImmediate as nextTurn } from "node:timers/promises";
import { AgentError, messageOf } from "@ringwall/basics";
import { netnsOf, type Syn, sendSyn } from "@ringwall/netlink";

/** The kernel handles each probe and its answer during the call, so other work runs after this many. */
const PROBES_PER_TURN = 50;

/** Sends SYNs for the reset table to rewrite, in the namespace of `nft`. Rejects with `backend-unavailable`. */
export async function sendProbes(nft: readonly string[], probes: readonly Syn[]): Promise<void> {
  try {
    for (const [at, probe] of probes.entries()) {
      if (at % PROBES_PER_TURN === 0) await nextTurn();
      sendSyn(netnsOf(nft), probe);
    }
  } catch (cause) {
    throw new AgentError("backend-unavailable", `cannot send probes: ${messageOf(cause)}`, {
      cause,
    });
  }
}
