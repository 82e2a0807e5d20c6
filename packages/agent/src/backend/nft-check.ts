import { AgentError } from "../errors.ts";
import { Semaphore } from "../host/semaphore.ts";
import type { NftResponse } from "./nftables-session.ts";
import { runNft } from "./run-nft.ts";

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
