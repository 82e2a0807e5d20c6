import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { AgentError } from "@ringwall/basics";
import { BOOT_FILE, NftablesBackend } from "@ringwall/host-table";
import { BODY_CHAIN, runNft } from "@ringwall/nftables";
import { FileStore } from "./store/file-store.ts";

const BODY_MARKER = new RegExp(`chain ${BODY_CHAIN}(\\w+)`);

/**
 * Loads the host's boot script if no boot unit has, and if its policy is none that is stored. A policy
 * is stored before its script, so the store has then lost it. `boot` keeps an enforced policy that it
 * finds in the kernel. Returns true if it loaded the script. Rejects with `backend-unavailable`.
 */
export async function loadNewerBootScript(
  workload: string,
  directory: string,
  nft: readonly string[],
): Promise<boolean> {
  const script = await readFile(join(directory, BOOT_FILE), "utf8").catch(() => "");
  const digest = BODY_MARKER.exec(script)?.[1];
  if (digest === undefined) return false;
  const { record, unstored } = await new FileStore(workload, directory).load();
  if (digest === record?.digest || digest === unstored?.digest) return false;
  const backend = new NftablesBackend({ directory, nft, compile: {} });
  if (await backend.current().finally(() => backend.close())) return false;
  const { ok, errorText } = await runNft(nft, ["-f", "-"], script);
  if (!ok) throw new AgentError("backend-unavailable", errorText);
  return true;
}
