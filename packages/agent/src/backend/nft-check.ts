import type { NftResponse } from "@ringwall/nftables";
import { AgentError, runNft } from "@ringwall/nftables";
import { Semaphore } from "../runtime/semaphore.ts";

/** Checks scripts with the host's nft, with limited concurrency. */
export interface NftChecker {
  /** Returns nft's result, or the reason why nft can't be run on this host. */
  check(script: string): Promise<NftResponse | { readonly unavailable: string }>;
}

/** Runs `nft -c -f -`, at most `concurrency` (default 2) at a time. */
export function nftChecker(binary = "nft", concurrency = 2): NftChecker {
  const semaphore = new Semaphore(concurrency);
  return {
    check: (script) =>
      semaphore.run(async () => {
        try {
          return await runNft([binary], ["-c", "-f", "-"], script);
        } catch (thrown) {
          return { unavailable: AgentError.from(thrown, "backend-unavailable").message };
        }
      }),
  };
}
