import { AgentError } from "@ringwall/basics";
import { listeningPorts } from "@ringwall/flow-recorder";
import type { NftResponse } from "@ringwall/nftables";
import {
  type Flow,
  forgetFlow,
  listFlows,
  readPortFlows,
  readPortlessFlows,
} from "@ringwall/nftables";
import type { WorkloadPolicy } from "@ringwall/wire";
import { ConnectionResetter, type ResetterOptions } from "../resets/connection-resetter.ts";
import { cutEndings } from "../resets/cut-endings.ts";
import { RESET_KINDS } from "../resets/reset-table.ts";
import { cutScript, flowsToCut, portlessFlowsToCut } from "./nftables-cut.ts";
import type { OwnHostCalls } from "./own-host-calls.ts";
import { findUnadmittedFlows, type UnadmittedFlowsDeps } from "./unadmitted-flows.ts";

export type FlowCutterOptions = ResetterOptions & UnadmittedFlowsDeps & OwnOptions;

interface OwnOptions {
  /** Whether to cut off admitted flows too. Default: false. */
  readonly cutEstablished?: boolean;
  readonly ownHostCalls?: (() => OwnHostCalls | undefined) | undefined;
  /** Returns the listening TCP ports. Default: those of this process's network namespace. */
  readonly listening?: () => Promise<ReadonlySet<number>>;
  /** Loads a script with nft. */
  readonly load: (script: string) => Promise<NftResponse>;
}

/**
 * Cuts off established flows that the installed policy would deny as new connections. They stay cut
 * off for as long as conntrack tracks them, even if they are idle or the table is reloaded.
 *
 * With `cutEstablished` that means all such flows, and TCP connections are then reset. Otherwise it
 * means only those that began while the rules were missing.
 */
export class FlowCutter {
  readonly #options: FlowCutterOptions;
  readonly #resetter: ConnectionResetter;
  #flows: readonly Flow[] = [];
  #searchProblem: string | undefined;

  constructor(options: FlowCutterOptions) {
    this.#options = options;
    this.#resetter = new ConnectionResetter(RESET_KINDS.cut, options);
  }

  /** True while any flow is cut off, or a reset or a search must be repeated. */
  get isCutting(): boolean {
    return this.#flows.length > 0 || this.#resetter.hasFailed || this.#searchProblem !== undefined;
  }

  /** Why connections that began while the rules were missing may still be open. */
  get searchProblem(): string | undefined {
    return this.#searchProblem;
  }

  /** Why connections that are cut off have not been reset. */
  get problem(): string | undefined {
    return this.#resetter.problem;
  }

  /**
   * Script that refills the cut sets. It must be part of any transaction that replaces the table,
   * so that no cut flow passes in between.
   */
  get script(): string {
    return this.isCutting ? cutScript(this.#flows) : "";
  }

  /** Follows a policy that was just installed. `hadRules` is false if the table may have been missing. */
  async afterInstall(policy: WorkloadPolicy, hadRules: boolean): Promise<void> {
    if (this.#options.cutEstablished) await this.#cutAll(policy, false);
    else if (!hadRules || this.isCutting) await this.#cutUnadmitted(policy);
  }

  /** Follows a drift check, and repeats what has failed. */
  async afterCheck(policy: WorkloadPolicy, wasRepaired: boolean): Promise<void> {
    if (!wasRepaired && !this.isCutting) return;
    await (this.#options.cutEstablished ? this.#cutAll(policy, true) : this.#cutUnadmitted(policy));
  }

  /** A failed search is only a problem, because a host without conntrack must still take its policy. */
  async #cutUnadmitted(policy: WorkloadPolicy): Promise<void> {
    let flows: readonly Flow[];
    try {
      flows = await findUnadmittedFlows(policy, this.#options);
      this.#searchProblem = undefined;
    } catch (thrown) {
      const { message } = AgentError.from(thrown, "backend-unavailable");
      this.#searchProblem = `denied connections may have begun while the rules were missing: ${message}`;
      flows = flowsToCut(policy, this.#options.alwaysAccept, this.#flows);
    }
    await this.#fillCutSets(flows);
  }

  /** Rejects with `backend-unavailable` if conntrack fails. `retries` repeats the resets that have failed. */
  async #cutAll(policy: WorkloadPolicy, retries: boolean): Promise<void> {
    const { conntrack, alwaysAccept, localAddresses, nft = ["nft"] } = this.#options;
    const { listening = async () => (await listeningPorts()).tcp } = this.#options;
    const tracked = await listFlows(conntrack).catch((thrown: unknown) => {
      const { code, message } = AgentError.from(thrown, "backend-unavailable");
      throw new AgentError(code, `${message}, or omit --cut-established`);
    });
    const local = new Set(localAddresses());
    const calls = this.#options.ownHostCalls?.();
    const ports = await listening();
    const flows = tracked.split("\n").flatMap((line) =>
      readPortFlows(line, local, ports, (each) => calls?.portOf(each)).map((flow) => ({
        ...flow,
        line,
      })),
    );
    const cut = flowsToCut(policy, alwaysAccept, flows);
    await this.#fillCutSets([...cut, ...(await findUnadmittedFlows(policy, this.#options))]);
    // The cut sets are keyed by ports, so they cannot hold these flows.
    const portless = portlessFlowsToCut(policy, alwaysAccept, readPortlessFlows(tracked, local));
    for (const flow of portless) await forgetFlow(conntrack, flow);
    await this.#resetter.reset(await cutEndings(policy, cut, { nft, alwaysAccept }), retries);
  }

  async #fillCutSets(cut: readonly Flow[]): Promise<void> {
    if (cut.length === 0 && this.#flows.length === 0) return;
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
