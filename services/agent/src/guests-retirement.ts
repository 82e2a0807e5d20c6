import {
  type AgentLog,
  type Containers,
  GuestFlowTable,
  GuestsFileCopy,
  NftablesGuestBackend,
} from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import type { AgentOptions } from "./options.ts";

/**
 * Cleans up on a host with neither `--guests` nor `--pods`. Unless it admits containers, nothing would
 * ever replace the guests' boot rules, so they are removed. Never rejects.
 */
export async function retireGuests(
  { stateDir, nft }: AgentOptions,
  containers: Containers | undefined,
  log: AgentLog,
): Promise<void> {
  const backend = new NftablesGuestBackend({ directory: stateDir, nft: [nft] });
  try {
    await new GuestsFileCopy(stateDir).remove();
    if (containers?.projects.size) return;
    if (containers?.isStored) {
      await backend.remove();
      await new GuestFlowTable({ nft: [nft] }).remove();
      await containers.forget();
    } else if (await backend.removeBootRules()) {
      log("warn", "removed the guests' boot rules, because neither --guests nor --pods is set", {});
    }
  } catch (thrown) {
    const reason = messageOf(thrown);
    log("error", "cannot remove what this host stored for guests; they may stay closed", {
      reason,
    });
  } finally {
    backend.close();
  }
}
