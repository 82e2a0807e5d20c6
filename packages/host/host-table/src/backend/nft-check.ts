import { AgentError, Semaphore } from "@ringwall/basics";
import type { NftResponse } from "@ringwall/nftables";
import { KernelSupport, runNft } from "@ringwall/nftables";

/** Checks scripts with the host's nft, with limited concurrency. */
export interface NftChecker {
  /** Returns nft's result, or the reason why nft can't be run on this host. */
  check(script: string): Promise<NftResponse | { readonly unavailable: string }>;
}

/** Runs `nft -c -f -`, at most `concurrency` (default 2) at a time. */
export function nftChecker(binary = "nft", concurrency = 2): NftChecker {
  const semaphore = new Semaphore(concurrency);
  const kernel = new KernelSupport([binary]);
  return {
    check: (script) =>
      semaphore.run(async () => {
        try {
          return await kernel.run(script, (adapted) =>
            runNft([binary], ["-c", "-f", "-"], adapted),
          );
        } catch (thrown) {
          return { unavailable: AgentError.from(thrown, "backend-unavailable").message };
        }
      }),
  };
}
