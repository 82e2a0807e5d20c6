/** Makes a backend's deferred operations fail, and repeats them as an agent would. */
import { AgentError } from "@ringwall/basics";
import { inNetns } from "@ringwall/devenv";
import type { DeferredOperation } from "@ringwall/host-table";
import { Conntrack } from "@ringwall/nftables";

export const CONNTRACK_FAULT = "conntrack is out of order";

/** The conntrack table of a namespace, which cannot be listed while `isBroken` is set. */
export class FaultyConntrack extends Conntrack {
  isBroken = false;

  constructor(netns: string) {
    super(inNetns(netns, ["nft"]));
  }

  override async scan(...args: Parameters<Conntrack["scan"]>): Promise<void> {
    if (this.isBroken) throw new AgentError("backend-unavailable", CONNTRACK_FAULT);
    await super.scan(...args);
  }
}

/** Retries each operation that has work left, once. */
export async function retryDeferred(backend: {
  readonly deferred: readonly DeferredOperation[];
}): Promise<void> {
  for (const operation of backend.deferred)
    if (operation.pending !== undefined) await operation.retry();
}
