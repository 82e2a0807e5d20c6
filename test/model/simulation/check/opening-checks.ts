import type { ActionName, Configuration, RuleSpec, WorkloadSpec } from "@ringwall/policy";
import type { Inputs } from "@ringwall/wire";
import { atTime } from "../../../support/oracle/deadlines.ts";
import { renderByDefinition } from "../../../support/oracle/render.ts";
import type { Host } from "../host/host.ts";
import type { ConfigOracle, TreeState } from "./config-oracle.ts";
import { hex, short } from "./hex.ts";
import { ALL_OPEN, describeOpenness, type Openness, opennessOfBody } from "./openness.ts";
import { passing } from "./passing.ts";
import type { RegistryOracle } from "./registry-oracle.ts";
import { Violation } from "./violation.ts";

/** The oracles that `OpeningChecks` compares hosts with. */
export interface OpeningDeps {
  readonly config: ConfigOracle;
  readonly registry: RegistryOracle;
}

/**
 * Longest time a healthy host may run without a ruleset. Exceeds the agent's longest retry delay.
 */
const BARE_MS = 40_000;

/** Pushes remembered per workload. Exceeds the length of an agent's queue. */
const PUSHES_KEPT = 128;

/** A body that a gateway sent to a host. */
interface Push {
  readonly body: string;
  readonly inputs: Inputs | undefined;
}

/** A policy that a kernel loaded, and the traffic that it allows. */
export interface Loaded {
  readonly body: string;
  readonly open: Openness;
  readonly inputs: Inputs | undefined;
}

/**
 * Checks invariant I11: no loss, wipe, restore or fault makes an enforced host more open. All
 * traffic that a host's kernel newly allows must be allowed by a configuration that an operator
 * declared.
 */
export class OpeningChecks {
  readonly #deps: OpeningDeps;
  /** The last ruleset of each host. Kept across reboots. */
  readonly #last = new Map<Host, Loaded>();
  /** When each healthy host with a stored policy was first seen without a ruleset. */
  readonly #bareSinceMs = new Map<Host, number>();
  readonly #declared = new Map<string, ReadonlyMap<string, Openness>>();
  /** Pushes to each workload in order, starting with the body that is in force. */
  readonly #pushes = new Map<string, readonly Push[]>();

  constructor(deps: OpeningDeps) {
    this.#deps = deps;
  }

  /** Discards a host's history and pushes because it was restored from an older disk image. */
  forget(host: Host): void {
    this.#last.delete(host);
    this.#pushes.delete(host.workload);
  }

  /** Records a gateway's push. */
  pushed(workload: string, body: string, inputs: Inputs | undefined): void {
    const pushes = this.#pushes.get(workload) ?? [];
    this.#pushes.set(workload, [...pushes, { body, inputs }].slice(-PUSHES_KEPT));
  }

  /** Checks a newly loaded ruleset. `wasBare` is true if the kernel had none before. */
  loaded(host: Host, wasBare: boolean): void {
    const { workload, kernel } = host;
    const body = kernel.body ?? "";
    const open = passing(kernel.table);
    const before = this.#last.get(host);
    const after = { body, open, inputs: this.#inputsOf(host, body) };
    this.#last.set(host, after);
    // Skip the check after a reboot: the policy on disk is the best that the host has.
    if (before !== undefined && !wasBare) this.checkStep(workload, before, after);
  }

  /**
   * Checks that a host with a working kernel and agent loads its stored policy within `BARE_MS`.
   */
  look(host: Host, isAgentThere: boolean, nowMs: number): void {
    const { workload, kernel, stored } = host;
    const isHelpless = !isAgentThere || kernel.trouble !== undefined || host.callMs > 0;
    if (kernel.table !== undefined || stored === undefined || isHelpless) {
      this.#bareSinceMs.delete(host);
      return;
    }
    const sinceMs = this.#bareSinceMs.get(host) ?? nowMs;
    this.#bareSinceMs.set(host, sinceMs);
    if (nowMs - sinceMs > BARE_MS) {
      const words = `${workload} lets everything in for ${Math.round(nowMs - sinceMs)} ms`;
      throw new Violation("I11", `${words}, with a policy on its disk that its kernel would take`);
    }
  }

  /** Returns the inputs of the body just loaded. Relies on agents applying pushes in order. */
  #inputsOf({ workload, stored }: Host, body: string): Inputs | undefined {
    if (stored !== undefined && hex(stored.digest) === body) return stored.inputs;
    const pushes = this.#pushes.get(workload) ?? [];
    const from = pushes.findIndex((push) => push.body === body);
    this.#pushes.set(workload, pushes.slice(Math.max(0, from)));
    return pushes[from]?.inputs;
  }

  /** Checks one change of the policy of a host or a guest. */
  checkStep(workload: string, before: Loaded, after: Loaded): void {
    const opened = after.open & ~before.open;
    if (opened === 0n) return;
    const { config } = this.#deps;
    const place = before.inputs === undefined ? -1 : config.placeOf(before.inputs);
    const words = `${workload} went from ${short(before.body)} to ${short(after.body)}`;
    if (after.open === ALL_OPEN) {
      if (!config.hasWeakened(workload, place)) {
        throw new Violation("I11", `${words} and left enforced, and no commit since weakened it`);
      }
      return;
    }
    let declared = 0n;
    for (const tree of config.declaredFrom(place).toReversed()) {
      declared |= this.#declaredOpenness(workload, tree);
      if ((opened & ~declared) === 0n) return;
    }
    const what = describeOpenness(opened & ~declared);
    throw new Violation("I11", `${words} and passes what nobody declared since: ${what}`);
  }

  /**
   * Returns an upper bound on the traffic that a tree allows to an enforced workload, over every
   * state that the registry ever had.
   */
  #declaredOpenness(workload: string, tree: TreeState): Openness {
    const name = `${tree.id} ${this.#deps.registry.formsEver}`;
    let open = this.#declared.get(name);
    if (open === undefined) {
      open = this.#declaredByTree(tree);
      this.#declared.set(name, open);
    }
    return open.get(workload) ?? 0n;
  }

  #declaredByTree(tree: TreeState): ReadonlyMap<string, Openness> {
    const forms = this.#deps.registry.ever().map((spec, index) => ({
      of: spec.id,
      spec: { ...spec, id: `${spec.id}_${index}`, presence: "live" as const, enforced: true },
    }));
    const configuration = withUnitsOf(atTime(tree.configuration, tree.timeMs), forms);
    const open = new Map<string, Openness>();
    for (const variant of mostOpenVariants(configuration)) {
      const { heads } = renderByDefinition(
        variant,
        forms.map(({ spec }) => spec),
      );
      for (const { of, spec } of forms) {
        const head = heads.get(spec.id);
        if (head?.kind === "body") open.set(of, (open.get(of) ?? 0n) | opennessOfBody(head));
      }
    }
    return open;
  }
}

/**
 * A deny rule is most open when its selectors match nobody. A pass rule can open by matching an address
 * and by not matching it, so both cases are returned.
 */
function mostOpenVariants(configuration: Configuration): Configuration[] {
  if (configuration.rulesets.every(({ tier }) => tier === undefined)) return [configuration];
  const withoutSelectors = (...actions: readonly ActionName[]): Configuration => {
    const strip = (rule: RuleSpec): RuleSpec =>
      actions.includes(rule.action ?? "allow")
        ? { ...rule, peers: rule.peers.filter(({ workloads }) => workloads === undefined) }
        : rule;
    const rulesets = configuration.rulesets.map(({ rules, outbound, ...rest }) => ({
      ...rest,
      ...(rules && { rules: rules.map(strip) }),
      ...(outbound && { outbound: outbound.map(strip) }),
    }));
    return { ...configuration, rulesets };
  };
  return [withoutSelectors("deny"), withoutSelectors("deny", "pass")];
}

interface Form {
  readonly of: string;
  readonly spec: WorkloadSpec;
}

/**
 * Copies each workload's own inventory unit for every variant (labels and addresses) it ever had.
 */
function withUnitsOf(configuration: Configuration, forms: readonly Form[]): Configuration {
  const inventory = configuration.inventory.flatMap((unit) =>
    unit.workload === undefined
      ? [unit]
      : forms
          .filter(({ of }) => of === unit.workload)
          .map(({ spec: { id } }) => ({ ...unit, name: id, workload: id })),
  );
  return { ...configuration, inventory };
}
