import { attempt, EffectFailed, type Task, yieldToMailbox } from "@ringwall/actor";
import { abbreviateList } from "@ringwall/basics";
import { compareBytes } from "@ringwall/byte-order";
import { Engine, type Refusal, refusalText } from "@ringwall/engine";
import {
  type AssembledConfiguration,
  authoredPeerFindings,
  type Configuration,
  clusterHoldReason,
  type Finding,
  findQuarantines,
  hasErrors,
  LIMITS,
  locateFindings,
  type WorkloadSpec,
} from "@ringwall/policy";
import type { Fleet } from "../fleet.ts";

/** Workloads named in one finding. */
const NAMED_WORKLOADS = 5;

/** Share of the fleet that may have changed before it is rendered again for a commit that passes. */
const TOLERATED_CHANGE = 0.01;

/** A quarantine does not wait for the first render of a larger fleet, which could only warn. */
const QUICK_RENDER_WORKLOADS = 5_000;

const UNCHECKED: Finding = {
  path: "",
  rule: "limit",
  message: "policy sizes were not checked, because that would have delayed the quarantine",
  warning: true,
};

/**
 * Renders a proposed tree for the fleet and reports policies that would exceed a limit. Only a commit
 * that causes or increases an excess is refused, so an oversized tree can be repaired step by step.
 * The engine is kept between commits and renders only what differs. Not for concurrent use.
 */
export class RenderCheck {
  readonly #fleet: Fleet;
  #engine: Engine | undefined;
  #records: readonly WorkloadSpec[] = [];
  /** Why the last render refused each workload, by workload id. */
  readonly #refusals = new Map<string, Refusal>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  /**
   * A quarantine's own rules count towards no limit, but its labels can bring other rules to a
   * workload. With `isQuarantine`, such an excess is only a warning.
   */
  *findings(
    after: AssembledConfiguration,
    before: Configuration,
    isQuarantine: boolean,
  ): Task<readonly Finding[]> {
    const { configuration, sources } = after;
    const authored = [
      ...locateFindings(authoredPeerFindings(configuration, before), sources),
      ...quarantineCountFindings(configuration, before),
    ];
    if (hasErrors(authored)) return authored;
    const rendered = yield* attempt(this.#renderFindings(configuration, before, isQuarantine));
    if (!(rendered instanceof EffectFailed)) return [...authored, ...rendered];
    // Operators must be able to commit without REGISTRY, and the renderer enforces the limits too.
    const message = `policy sizes were not checked: REGISTRY can't be read (${rendered.message})`;
    return [...authored, { path: "", rule: "limit", message, warning: true }];
  }

  *#renderFindings(
    proposed: Configuration,
    current: Configuration,
    isQuarantine: boolean,
  ): Task<readonly Finding[]> {
    const { nowMs } = this.#fleet;
    const after = yield* this.#fleet.merge(proposed, nowMs);
    const findings = yield* this.#limitFindings(after, current, nowMs, isQuarantine);
    const reason = clusterHoldReason(after);
    if (reason === undefined) return findings;
    const message = `pods keep their version except for quarantines, and the commit was not checked for them, because ${reason}`;
    return [...findings, { path: "", rule: "kubernetes-policies", message, warning: true }];
  }

  *#limitFindings(
    after: Configuration,
    current: Configuration,
    nowMs: number,
    isQuarantine: boolean,
  ): Task<readonly Finding[]> {
    const recent = yield* this.#fleet.workloads(TOLERATED_CHANGE);
    const isSlow = this.#engine === undefined && recent.length > QUICK_RENDER_WORKLOADS;
    if (isQuarantine && isSlow) return [UNCHECKED];
    if ((yield* this.#render(after, recent)).size === 0) return [];
    const records = yield* this.#fleet.workloads();
    const previous = yield* this.#render(yield* this.#fleet.merge(current, nowMs), records);
    const refusals = [...(yield* this.#render(after, records))];
    const groups = Map.groupBy(
      refusals,
      ([id, refusal]) => `${isWorse(refusal, previous.get(id))} ${refusalText(refusal)}`,
    );
    return [...groups.values()].flatMap((group) => {
      if (group[0] === undefined) return [];
      const [id, refusal] = group[0];
      const ids = group.map(([each]) => each).sort(compareBytes);
      const finding = limitFinding(ids, refusalText(refusal), isWorse(refusal, previous.get(id)));
      return isQuarantine ? { ...finding, warning: true } : finding;
    });
  }

  /** Returns the reason for each workload whose policy exceeds a limit. */
  *#render(
    configuration: Configuration,
    records: readonly WorkloadSpec[],
  ): Task<ReadonlyMap<string, Refusal>> {
    this.#engine ??= new Engine();
    const engine = this.#engine;
    engine.apply([{ kind: "configuration", configuration }]);
    if (records !== this.#records) {
      const outdated = new Set(this.#records);
      const changed = records.filter((workload) => !outdated.delete(workload));
      const ids = new Set(changed.map(({ id }) => id));
      const gone = [...outdated].filter(({ id }) => !ids.has(id));
      engine.apply(gone.map(({ id }) => ({ kind: "removal", id })));
      engine.apply(changed.map((workload) => ({ kind: "workload", workload })));
      this.#records = records;
    }
    engine.begin();
    let changes = engine.work();
    while (changes === undefined) {
      yield* yieldToMailbox();
      changes = engine.work();
    }
    for (const { to, workloads } of changes.steps) {
      for (const id of workloads) {
        if (to.kind === "refused" && to.exceeded !== undefined) this.#refusals.set(id, to.exceeded);
        else this.#refusals.delete(id);
      }
    }
    for (const id of changes.removed) this.#refusals.delete(id);
    return new Map(this.#refusals);
  }
}

/** Quarantines count towards no other limit, so their number is bounded. */
export function quarantineCountFindings(after: Configuration, before: Configuration): Finding[] {
  const { length } = findQuarantines(after);
  if (length <= LIMITS.quarantines || length <= findQuarantines(before).length) return [];
  const message = `there would be ${length} quarantines, but the limit is ${LIMITS.quarantines}; isolate a large group with one admin ruleset that denies its prefixes`;
  return [{ path: "", rule: "limit", message }];
}

/** A refusal names only the first exceeded limit, so a change of limit may be part of a repair. */
function isWorse(now: Refusal, before: Refusal | undefined): boolean {
  return before === undefined || (now.limit === before.limit && now.actual > before.actual);
}

function limitFinding(ids: readonly string[], reason: string, isCaused: boolean): Finding {
  const policy = `the policy of ${abbreviateList(ids, NAMED_WORKLOADS)}`;
  if (isCaused) {
    const message = `${policy} would exceed a limit (${reason}); narrow or split its rules`;
    return { path: "", rule: "limit", message };
  }
  const message = `${policy} already exceeds a limit (${reason}); nothing new is allowed until it fits`;
  return { path: "", rule: "limit", message, warning: true };
}
