import { AgentError } from "@ringwall/basics";
import { listeningPorts } from "@ringwall/flow-recorder";
import type { NftResponse } from "@ringwall/nftables";
import {
  type ConntrackEntry,
  type Flow,
  inboundFlowOf,
  isInboundPortless,
} from "@ringwall/nftables";
import type { WorkloadPolicy } from "@ringwall/wire";
import { ConnectionResetter, type ResetterOptions } from "../resets/connection-resetter.ts";
import { type CutFlow, cutEndings } from "../resets/cut-endings.ts";
import { type Ending, RESET_KINDS } from "../resets/reset-table.ts";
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
  /** The connections among them that are to be reset. */
  #endings: readonly Ending[] = [];
  #cutProblem: string | undefined;

  constructor(options: FlowCutterOptions) {
    this.#options = options;
    this.#resetter = new ConnectionResetter(RESET_KINDS.cut, options);
  }

  /** Why denied connections may still be open. */
  get cutProblem(): string | undefined {
    return this.#cutProblem;
  }

  /** Why connections that are cut off have not been reset. */
  get resetProblem(): string | undefined {
    return this.#resetter.problem;
  }

  /** Why `retryResets` has work. */
  get pendingResets(): string | undefined {
    return this.#resetter.pending;
  }

  /**
   * Script that refills the cut sets. It must be part of any transaction that replaces the table,
   * so that no cut flow passes in between.
   */
  get script(): string {
    return this.#flows.length > 0 ? cutScript(this.#flows) : "";
  }

  /** Follows a policy that was just installed. `hadRules` is false if the table may have been missing. */
  async afterInstall(policy: WorkloadPolicy, hadRules: boolean): Promise<void> {
    const mayHaveWork = !hadRules || this.#flows.length > 0 || this.#cutProblem !== undefined;
    if (this.#options.cutEstablished || mayHaveWork) await this.cut(policy);
  }

  /** Follows a drift check. Flows that have ended leave the cut sets. */
  async afterCheck(policy: WorkloadPolicy, wasRepaired: boolean): Promise<void> {
    if (wasRepaired || this.#flows.length > 0) await this.cut(policy);
  }

  /** Finds the flows, and cuts them off. A failure becomes `cutProblem`, because the policy is in force anyway. */
  async cut(policy: WorkloadPolicy): Promise<void> {
    const { cutEstablished, alwaysAccept } = this.#options;
    try {
      if (cutEstablished) await this.#cutAll(policy);
      else await this.#fillCutSets(await findUnadmittedFlows(policy, this.#options));
      this.#cutProblem = undefined;
    } catch (thrown) {
      const { message } = AgentError.from(thrown, "backend-unavailable");
      this.#cutProblem = cutEstablished
        ? `denied connections may still be open: ${message}`
        : `denied connections may have begun while the rules were missing: ${message}`;
      // The flows that the policy allows again must go on all the same.
      const denied = flowsToCut(policy, alwaysAccept, this.#flows);
      if (denied.length < this.#flows.length)
        await this.#fillCutSets(denied).catch(() => undefined);
      this.#endings = cutEndings(policy, denied.filter(isTracked), alwaysAccept);
    }
    if (cutEstablished) await this.#resetter.reset(this.#endings);
  }

  /** Repeats the resets that have failed, without listing any connections. */
  retryResets(): Promise<void> {
    return this.#resetter.retry(this.#endings);
  }

  async #cutAll(policy: WorkloadPolicy): Promise<void> {
    const { conntrack, alwaysAccept, localAddresses } = this.#options;
    const { listening = async () => (await listeningPorts()).tcp } = this.#options;
    const local = new Set(localAddresses());
    const calls = this.#options.ownHostCalls?.();
    const ports = await listening();
    const flows: CutFlow[] = [];
    const portless: ConntrackEntry[] = [];
    await conntrack.scan({}, (entry) => {
      const flow = inboundFlowOf(entry, local, ports, (each) => calls?.portOf(each));
      if (flow !== undefined) flows.push({ ...flow, entry });
      else if (isInboundPortless(entry, local)) portless.push(entry);
    });
    const cut = flowsToCut(policy, alwaysAccept, flows);
    await this.#fillCutSets([...cut, ...(await findUnadmittedFlows(policy, this.#options))]);
    // The cut sets are keyed by ports, so they cannot hold these flows.
    await conntrack.delete(portlessFlowsToCut(policy, alwaysAccept, portless));
    this.#endings = cutEndings(policy, cut, alwaysAccept);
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

function isTracked(flow: Flow): flow is CutFlow {
  return "entry" in flow;
}
