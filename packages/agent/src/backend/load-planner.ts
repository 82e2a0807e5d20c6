import type { AgentTraffic } from "@ringwall/nftables";
import { countElements, countRules, type Ruleset } from "@ringwall/nftables";
import type { Canonical } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import { type CompileOptions, compileRuleset } from "../nftables/compile.ts";
import { type IncrementalUpdate, planIncrementalUpdate } from "../nftables/incremental-update.ts";
import type { ReferenceListing } from "./reference-listing.ts";

/** The monitor is paused for loads with more set elements and rules than this. */
export const MONITORED_LOAD = 1000;

/** The ruleset that the backend loaded last, and its reference listing for drift checks. */
export interface Installed {
  readonly ruleset: Ruleset;
  readonly frame: ReferenceListing;
}

/** How a policy will be installed: by a full load or by an incremental update. */
export interface Plan {
  readonly policy: Canonical<WorkloadPolicy>;
  /** The state that the incremental update starts from. Undefined for a full load. */
  readonly base: Installed | undefined;
  readonly ruleset: Ruleset;
  /** Undefined for a full load, whose script is generated at load time. */
  readonly step: IncrementalUpdate | undefined;
}

/** Compiles policies and chooses between an incremental update and a full load. */
export class LoadPlanner {
  #options: CompileOptions;
  #remembered: Plan | undefined;

  constructor(options: CompileOptions) {
    this.#options = options;
  }

  /** Exempts the agent's traffic in all later plans. */
  exemptAgent(agent: AgentTraffic): void {
    this.#options = { ...this.#options, agent };
    this.#remembered = undefined;
  }

  compile(policy: Canonical<WorkloadPolicy>): Ruleset {
    return compileRuleset(policy, this.#options);
  }

  /** Plans an incremental update from `base` if possible, or else a full load. */
  plan(policy: Canonical<WorkloadPolicy>, base: Installed | undefined): Plan {
    const step = base && planIncrementalUpdate(policy, this.#options, base.ruleset);
    if (step === undefined) return this.planFullLoad(policy);
    return { policy, base, ruleset: step.ruleset, step };
  }

  planFullLoad(policy: Canonical<WorkloadPolicy>): Plan {
    return { policy, base: undefined, ruleset: this.compile(policy), step: undefined };
  }

  /** Keeps a checked plan for the next call of `take`. */
  remember(plan: Plan | undefined): void {
    this.#remembered = plan;
  }

  /** Like `plan`, but returns the remembered plan if it is still valid. */
  take(policy: Canonical<WorkloadPolicy>, base: Installed | undefined): Plan {
    const known = this.#remembered;
    this.#remembered = undefined;
    const isValid = known?.policy === policy && (known.base === undefined || known.base === base);
    return isValid ? known : this.plan(policy, base);
  }
}

/** True if a plan writes so much that the monitor should be paused while it loads. */
export function isLarge({ ruleset, step }: Plan): boolean {
  const size = step?.size ?? countElements(ruleset.addressSets) + countRules(ruleset.chains);
  return size > MONITORED_LOAD;
}
