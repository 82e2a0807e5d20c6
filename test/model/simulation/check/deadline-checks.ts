import type { WorkloadPolicy } from "@ringwall/wire";
import type { Host } from "../host/host.ts";
import type { Table } from "../host/nft-script.ts";
import { describeOpenness, opennessOf } from "./openness.ts";
import { passingAt, type TimeMatcher } from "./passing.ts";
import { Violation } from "./violation.ts";

/** A host whose own clock is wrong has the time from a message that a freeze or a slow kernel may have delayed. */
const SLACK_MS = { rightClock: 1000, wrongClock: 30_000 };

/**
 * Checks invariant I15: whatever happens to a host, its clock or the store, no kernel passes traffic through an allow
 * rule after its deadline, or past a deny rule before it. A host that has rebooted with a wrong clock cannot know
 * the time, so it is exempt until it next acknowledges a policy.
 */
export class DeadlineChecks {
  readonly #time: () => { readonly wallMs: number; readonly nowMs: number };
  readonly #skewed = new Set<Host>();
  readonly #rebooted = new Set<Host>();

  constructor(time: () => { readonly wallMs: number; readonly nowMs: number }) {
    this.#time = time;
  }

  skewed(host: Host): void {
    this.#skewed.add(host);
  }

  rebooted(host: Host): void {
    this.#rebooted.add(host);
  }

  /** Compares what a kernel passes with what its rules would pass by the true time. */
  look(host: Host, skewMs: number): void {
    const { table } = host.kernel;
    const isSkewed = this.#skewed.has(host);
    if (!table?.sets.has("allow_timers") || (isSkewed && this.#rebooted.has(host))) return;
    const slackMs = isSkewed ? SLACK_MS.wrongClock : SLACK_MS.rightClock;
    const { wallMs } = this.#time();
    const actual = passingAt(table, this.#inKernel(table, skewMs));
    const extra = actual & ~passingAt(table, byTrueTime(wallMs - slackMs, wallMs + slackMs));
    if (extra !== 0n) {
      const words = `${host.workload} passes what a deadline denies: ${describeOpenness(extra)}`;
      throw new Violation("I15", words);
    }
  }

  /** Checks that the rules of an acknowledged policy have its deadlines, and do not end early by a right clock. */
  acknowledged(host: Host, policy: WorkloadPolicy): void {
    this.#rebooted.delete(host);
    const { table } = host.kernel;
    const deadlines = policy.orderedRules.flatMap(({ expiresUnixS }) => expiresUnixS || []);
    if (table === undefined || deadlines.length === 0) return;
    for (const unixS of deadlines) {
      const orderedRules = policy.orderedRules.filter(
        ({ expiresUnixS }) => expiresUnixS === 0 || expiresUnixS > unixS,
      );
      const open = passingAt(table, byTrueTime(unixS * 1000, unixS * 1000));
      if (open !== opennessOf({ ...policy, orderedRules }))
        throw new Violation("I15", `the rules of ${host.workload} lack a deadline of its policy`);
    }
    if (this.#skewed.has(host)) return;
    const { wallMs } = this.#time();
    const wanted = passingAt(table, byTrueTime(wallMs + 1000, wallMs - SLACK_MS.wrongClock));
    const lacking = wanted & ~passingAt(table, this.#inKernel(table, 0));
    if (lacking !== 0n)
      throw new Violation("I15", `${host.workload} drops too early: ${describeOpenness(lacking)}`);
  }

  #inKernel({ timers }: Table, skewMs: number): TimeMatcher {
    const { wallMs, nowMs } = this.#time();
    const hostS = (wallMs + skewMs) / 1000;
    return ({ fromS = 0, beforeS = Number.POSITIVE_INFINITY, timer }) =>
      fromS <= hostS &&
      hostS < beforeS &&
      (timer === undefined || nowMs < (timers.get(`${timer.set} ${timer.key}`) ?? 0));
  }
}

/** Lets each rule match until its deadline, at one time for allow rules and another for deny rules. */
function byTrueTime(allowMs: number, denyMs: number): TimeMatcher {
  return ({ beforeS = 0, timer }) =>
    (timer?.set === "allow_timers" ? allowMs : denyMs) < 1000 * (timer?.key ?? beforeS);
}
