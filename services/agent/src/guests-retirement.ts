import { type AgentLog, GuestsFileCopy, NftablesGuestBackend } from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import type { AgentOptions } from "./options.ts";

/**
 * Removes the guests' boot rules from a host whose agent takes no guests, because nothing would ever
 * replace them. Never rejects: the host's own policy must still be installed.
 */
export async function retireGuests({ stateDir, nft }: AgentOptions, log: AgentLog): Promise<void> {
  const backend = new NftablesGuestBackend({ directory: stateDir, nft: [nft] });
  try {
    if (await backend.removeBootRules()) {
      log("warn", "removed the guests' boot rules, because neither --guests nor --pods is set", {});
    }
    await new GuestsFileCopy(stateDir).remove();
  } catch (thrown) {
    const reason = messageOf(thrown);
    log("error", "cannot remove what this host stored for guests; they may stay closed", {
      reason,
    });
  } finally {
    backend.close();
  }
}
