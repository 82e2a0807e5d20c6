import { AgentError } from "@ringwall/basics";
import { listeningPorts } from "@ringwall/flow-recorder";
import type { AlwaysAccept, NftResponse } from "@ringwall/nftables";
import {
  type Flow,
  forgetFlow,
  listFlows,
  readPortFlows,
  readPortlessFlows,
} from "@ringwall/nftables";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { OwnHostCalls } from "../guests/routes/own-host-calls.ts";
import { cutScript, flowsToCut, portlessFlowsToCut } from "./nftables-cut.ts";

export interface FlowCutterOptions {
  /** Command that runs conntrack. */
  readonly conntrack: readonly string[];
  readonly alwaysAccept: readonly AlwaysAccept[];
  readonly localAddresses: () => readonly string[];
  readonly ownHostCalls?: (() => OwnHostCalls | undefined) | undefined;
  /** Returns the listening TCP ports. Default: those of this process's network namespace. */
  readonly listening?: () => Promise<ReadonlySet<number>>;
  /** Loads a script with nft. */
  readonly load: (script: string) => Promise<NftResponse>;
}

/**
 * Cuts off established flows that the installed policy would deny as new connections. They stay cut
 * off for as long as conntrack tracks them, even if they are idle or the table is reloaded.
 */
export class FlowCutter {
  readonly #options: FlowCutterOptions;
  #flows: readonly Flow[] = [];

  constructor(options: FlowCutterOptions) {
    this.#options = options;
  }

  /** True while any flow is cut off. */
  get isCutting(): boolean {
    return this.#flows.length > 0;
  }

  /**
   * Script that refills the cut sets. It must be part of any transaction that replaces the table,
   * so that no cut flow passes in between.
   */
  get script(): string {
    return this.isCutting ? cutScript(this.#flows) : "";
  }

  /**
   * Cuts off the established connections that `policy` denies, by updating the cut sets. Rejects
   * with `backend-unavailable` if conntrack cannot list them.
   */
  async cut(policy: WorkloadPolicy): Promise<void> {
    const { conntrack, alwaysAccept, localAddresses } = this.#options;
    const { listening = async () => (await listeningPorts()).tcp } = this.#options;
    const tracked = await listFlows(conntrack).catch((thrown: unknown) => {
      const { code, message } = AgentError.from(thrown, "backend-unavailable");
      throw new AgentError(code, `${message}, or omit --cut-established`);
    });
    const local = new Set(localAddresses());
    const calls = this.#options.ownHostCalls?.();
    const flows = readPortFlows(tracked, local, await listening(), (each) => calls?.portOf(each));
    await this.#fillCutSets(flowsToCut(policy, alwaysAccept, flows));
    // The cut sets are keyed by ports, so they cannot hold these flows.
    const portless = portlessFlowsToCut(policy, alwaysAccept, readPortlessFlows(tracked, local));
    for (const flow of portless) await forgetFlow(conntrack, flow);
  }

  async #fillCutSets(cut: readonly Flow[]): Promise<void> {
    if (cut.length === 0 && !this.isCutting) return;
    const answer = await this.#options.load(cutScript(cut));
    if (!answer.ok) {
      throw new AgentError(
        "backend-unavailable",
        `cannot cut established flows: ${answer.errorText}`,
      );
    }
    this.#flows = cut;
  }
}
