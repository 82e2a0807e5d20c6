/** Compares real packets with what `explain` and `status` say, and with the packets before each step. */

import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { type ConnectionVerdict, connectionVerdict, FleetModel } from "@ringwall/analysis";
import {
  type FleetSnapshot,
  listStatus,
  type Operator,
  parseConnectionTarget,
  readFleet,
} from "@ringwall/client";
import { findQuarantines } from "@ringwall/policy";
import { AgentState, type WorkloadStatus } from "@ringwall/wire";
import { findOutdated } from "../../../support/kernel/convergence.ts";
import { PacketOracle } from "../../../support/oracle/packets.ts";
import { ClosedWatch, mayOpen } from "./closed-watch.ts";
import { DEADLINE_MS, type SequenceFleet } from "./fleet.ts";
import { addressesOf, arrivalOf, HOSTS, type Member, WORKLOADS } from "./network.ts";
import {
  allProbes,
  linkLocalProbes,
  type Outcome,
  type Probe,
  packetOf,
  passes,
  routedProbe,
  SILENCE_MS,
} from "./probes.ts";
import { SiteChecker } from "./site-checker.ts";
import type { Step } from "./step.ts";

const POLL_MS = 200;

/** What the control plane says at one moment. */
interface View {
  readonly snapshot: FleetSnapshot;
  readonly statuses: readonly WorkloadStatus[];
}

interface Result extends Outcome {
  readonly verdict: ConnectionVerdict;
}

type Explained = Omit<Result, "passed">;

export class Checker {
  /** How many new connections passed, were dropped or met a gap, and how many open ones were kept or cut. */
  readonly counts = { passed: 0, dropped: 0, gaps: 0, kept: 0, cut: 0 };
  /** Connections that only a tunnel admits: how many came through it, and how many came another way. */
  readonly tunnelCounts = { throughTunnel: 0, besideTunnel: 0 };
  /** Calls between guests through a route. */
  readonly routeCounts = { routed: 0, routedAndDenied: 0 };
  /** The situations that restores and reboots have met. */
  readonly reached = new Set<"held host" | "closed guest at boot">();
  readonly sites: SiteChecker;
  readonly #fleet: SequenceFleet;
  readonly #operator: Operator;
  /** The probes that have an open connection, by name. */
  #open = new Map<string, Probe>();
  /** The connections that did not pass after the last step, and whether a commit awaited confirmation then. */
  #closed: { readonly probes: readonly Probe[]; readonly wasOnTrial: boolean } = {
    probes: [],
    wasOnTrial: false,
  };
  /** True if other rules may have been in force between the last check and this one, and have ended connections. */
  #hadOtherRules = false;

  constructor(fleet: SequenceFleet, operator: Operator) {
    this.#fleet = fleet;
    this.sites = new SiteChecker(fleet);
    this.#operator = operator;
  }

  /** Performs a step, and returns every fault that shows during it or afterwards. */
  async run(step: Step): Promise<string[]> {
    const fleet = this.#fleet;
    const { probes, wasOnTrial } = this.#closed;
    this.#hadOtherRules = wasOnTrial || step.kind === "trial" || step.kind === "pending-backup";
    const isolated = new Set(probes.filter((probe) => fleet.isIsolated(probe)));
    await using watch = new ClosedWatch(
      probes.filter((probe) => !mayOpen(step, probe, isolated.has(probe))),
    );
    // What the step has opened is worth reporting, even if the step then failed.
    const faults = await this.#perform(step, watch).catch((error: Error) => [`${error.stack}`]);
    // A timed rollback can come during any step, and opens what its commit had closed.
    const isRolledBack = wasOnTrial && !isOnTrial(await readFleet(this.#operator));
    const opened = [...watch.opened].filter((probe) => !isRolledBack || isolated.has(probe));
    return [...opened.map(({ name }) => `${name} was closed, and the step opened it`), ...faults];
  }

  async #perform(step: Step, watch: ClosedWatch): Promise<string[]> {
    const isInForce = await this.#fleet.perform(step, watch);
    const { network, restoredAtMs } = this.#fleet;
    if (step.kind === "reboot") this.#noteReboot(network.get(step.name), watch);
    if (step.kind === "restart") this.#noteRestart(network.get(step.name));
    if (restoredAtMs === undefined) return this.#check(isInForce, watch);
    return this.#checkHeld(restoredAtMs, watch);
  }

  /**
   * Returns the disagreements with `explain`. A leak after convergence is final. Anything else is
   * tried again, because an answer can be late, and a host reports its gaps in its own time.
   *
   * @param isInForce If true, a command has promised that the step is in force everywhere.
   */
  async #check(isInForce: boolean, watch: ClosedWatch): Promise<string[]> {
    const deadline = performance.now() + DEADLINE_MS;
    for (;;) {
      const view = await this.#awaitView((each) => this.#stateFaults(each));
      await watch.stop();
      const { configuration, registry } = view.snapshot;
      const model = new FleetModel(registry.workloads, view.statuses);
      const explained = this.#explain(view, model);
      const [results, routed, sites, linkLocal] = await Promise.all([
        tryAll(explained),
        tryAll(this.#throughRoutes(explained)),
        this.sites.probe(configuration, model),
        this.#probeLinkLocal(view),
      ]);
      watch.note([...results, ...sites.outcomes, ...linkLocal]);
      const wrong = [...results, ...routed].filter((result) => !this.#isRight(result, view));
      const wrongLinkLocal = linkLocal.filter(({ isRight }) => !isRight);
      const faults = [
        ...wrong.map(describe),
        ...sites.faults,
        ...wrongLinkLocal.map(describeOutcome),
      ];
      if (faults.length === 0) faults.push(...(await this.#commandFaults(results)));
      if (faults.length === 0) {
        for (const { verdict, passed } of results) {
          this.counts[verdict.gaps.length > 0 ? "gaps" : passed ? "passed" : "dropped"] += 1;
        }
        for (const { passed } of routed)
          this.routeCounts[passed ? "routed" : "routedAndDenied"] += 1;
        this.#countTunnels(results, new PacketOracle(configuration, model.workloads));
        this.sites.accept(sites);
        // A former address of a site may be open or closed, so a late answer would look like a drop.
        const certain = [
          ...results,
          ...linkLocal,
          ...sites.outcomes.filter(({ given }) => given !== "before"),
        ];
        const probes = certain.filter(({ passed }) => !passed).map(({ probe }) => probe);
        this.#closed = { probes, wasOnTrial: isOnTrial(view.snapshot) };
        const stopped = new Set(this.#closed.wasOnTrial ? [] : results.map(({ probe }) => probe));
        return this.#openConnectionFaults([...results, ...sites.outcomes], stopped);
      }
      const surprises = [
        ...wrong.filter((result) => isInForce || this.#isLeak(result, view)),
        ...sites.outcomes.filter(({ isRight }) => !isRight),
        ...wrongLinkLocal,
      ];
      const isRolledBack = isOnTrial(view.snapshot) && !isOnTrial(await readFleet(this.#operator));
      if (!isRolledBack && surprises.some(({ passed }) => passed)) return faults;
      if (performance.now() > deadline) return faults;
    }
  }

  /** Waits until the hosts are back after a restore. They keep policies that `explain` does not know. */
  async #checkHeld(restoredAtMs: number, watch: ClosedWatch): Promise<string[]> {
    const { statuses } = await this.#awaitView(({ statuses }) =>
      HOSTS.flatMap((host) => {
        const { state, seenUnixMs = 0n } = statuses.find(({ workload }) => workload === host) ?? {};
        const isBack = state === AgentState.HELD || state === AgentState.SYNCED;
        return isBack && seenUnixMs >= restoredAtMs ? [] : [`${host} is not back: state ${state}`];
      }),
    );
    if (statuses.some(({ state }) => state === AgentState.HELD)) this.reached.add("held host");
    await watch.stop();
    await watch.tryAll();
    return [];
  }

  /** A reboot ends the connections of a host and of its guests. */
  #noteReboot(host: Member, watch: ClosedWatch): void {
    for (const [name, { from, to }] of this.#open)
      if ([from, to, from.host, to.host].includes(host)) this.#open.delete(name);
    if (watch.probes.some(({ from, to }) => to.host === host && from.name === "office"))
      this.reached.add("closed guest at boot");
  }

  /** A new agent that finds a quarantine's rules ends the connections of guests that have no policy. */
  #noteRestart(host: Member): void {
    const { misplaced, quarantines } = this.#fleet;
    if (quarantines.size === 0) return;
    for (const [name, { from, to }] of this.#open)
      if ([from, to].some((end) => end.host === host && misplaced.has(end)))
        this.#open.delete(name);
  }

  async #awaitView(faultsOf: (view: View) => string[]): Promise<View> {
    const deadline = performance.now() + DEADLINE_MS;
    for (; ; await sleep(POLL_MS)) {
      const snapshot = await readFleet(this.#operator);
      const view = { snapshot, statuses: await listStatus(this.#operator) };
      const faults = faultsOf(view);
      if (faults.length === 0) return view;
      if (performance.now() > deadline) throw new Error(faults.join("\n"));
    }
  }

  /** Exactly the misplaced guests are DEGRADED, everyone's addresses are known, and the others have their policies. */
  #stateFaults({ snapshot, statuses }: View): string[] {
    const faults = WORKLOADS.flatMap((workload) => {
      const {
        state,
        detail,
        guestGaps = [],
      } = statuses.find((each) => each.workload === workload) ?? {};
      const member = this.#fleet.network.get(workload);
      const isMisplaced = this.#fleet.misplaced.has(member);
      if (state !== (isMisplaced ? AgentState.DEGRADED : AgentState.SYNCED)) {
        return [`${workload} is in state ${state}: ${detail}`];
      }
      const registered = snapshot.records.get(workload)?.addresses ?? [];
      const known = isMisplaced ? guestGaps.flatMap(({ addresses }) => addresses) : registered;
      const isKnown = addressesOf(member).every((each) => known.includes(each));
      return isKnown ? [] : [`${workload} is known at [${known}]`];
    });
    if (faults.length > 0) return faults;
    const { network, misplaced, quarantines } = this.#fleet;
    const stored = findQuarantines(snapshot.configuration).map(({ workload }) => workload);
    const wanted = Array.from(quarantines.keys(), ({ name }) => name).sort();
    if (`${stored}` !== `${wanted}`) return [`[${stored}] are quarantined, not [${wanted}]`];
    const placed = WORKLOADS.filter((name) => !misplaced.has(network.get(name)));
    return findOutdated(snapshot, statuses, placed).map((id) => `${id} lacks its latest policy`);
  }

  /** Counts the connections that only a tunnel admits. */
  #countTunnels(results: readonly Result[], oracle: PacketOracle): void {
    for (const { probe, passed } of results) {
      const { from, to } = probe;
      if (to.tunnel === undefined || from.link === "nat") continue;
      const admits = (name?: string) =>
        oracle.passes(undefined, to.name, { ...packetOf(probe), interface: name });
      if (admits() || !admits(to.tunnel)) continue;
      if (passed === (from.name === "laptop"))
        this.tunnelCounts[passed ? "throughTunnel" : "besideTunnel"] += 1;
    }
  }

  /** A route allows nothing, so a call through it has the verdict of the direct call. */
  #throughRoutes(direct: readonly Explained[]): Explained[] {
    const { misplaced } = this.#fleet;
    return direct.flatMap(({ probe, verdict }) => {
      const routed =
        misplaced.has(probe.from) || misplaced.has(probe.to) ? undefined : routedProbe(probe);
      return routed ? { probe: routed, verdict } : [];
    });
  }

  #explain({ snapshot }: View, model: FleetModel): Explained[] {
    return allProbes(this.#fleet.network).map((probe) => {
      const { source: from, address: to, protocol, port } = probe.attempt;
      const query = {
        from,
        to,
        interface: arrivalOf(probe.from, probe.to),
        names: [],
        ...parseConnectionTarget(`${port}/${protocol}`),
      };
      const verdict = connectionVerdict(snapshot.configuration, model, query);
      return { probe, verdict };
    });
  }

  /** A gap excuses a packet only if it points the right way, is real, and is also in the status. */
  #isRight({ probe, verdict, passed }: Result, { statuses }: View): boolean {
    if (passed && this.#fleet.isIsolated(probe)) return false;
    const isReal = (id: string) => {
      const end = [probe.from, probe.to].find(({ name }) => name === id);
      const isReported = statuses.some((each) => each.workload === id && each.guestGaps.length > 0);
      return (
        end !== undefined && isReported && (end.link === "nat" || this.#fleet.misplaced.has(end))
      );
    };
    if (!verdict.gaps.every(({ workload }) => isReal(workload))) return false;
    if (passed === verdict.allowed) return true;
    return verdict.gaps.length > 0 && (!passed || verdict.mayPass === true);
  }

  /** True for a denied packet that passed, unless its host has yet to notice that it masquerades the caller. */
  #isLeak({ probe, verdict, passed }: Result, { statuses }: View): boolean {
    if (!passed || this.#fleet.isIsolated(probe)) return passed;
    const { name, link } = probe.from;
    const isReported = statuses.some((each) => each.workload === name && each.guestGaps.length > 0);
    return !verdict.allowed && verdict.mayPass !== true && (link !== "nat" || isReported);
  }

  /** A bridged guest is closed at its link-local address exactly if it is enforced or cut off. */
  #probeLinkLocal({ snapshot }: View): Promise<(Outcome & { readonly isRight: boolean })[]> {
    const { network, misplaced } = this.#fleet;
    const outcomes = snapshot.workloads.flatMap(({ workload, mode }) => {
      const guest = network.get(workload.id);
      if (guest.link !== "bridged" || misplaced.has(guest)) return [];
      return linkLocalProbes(guest, network.get("office")).map(async (probe) => {
        const isOpen = mode !== "enforced" && !this.#fleet.isIsolated(probe);
        const passed = await passes(probe, isOpen);
        return { probe, passed, isRight: passed === isOpen };
      });
    });
    return Promise.all(outcomes);
  }

  /** Checks that the command agrees with its library, on a connection with a gap if there is one. */
  async #commandFaults(results: readonly Result[]): Promise<string[]> {
    const withGaps = results.filter(({ verdict }) => verdict.gaps.length > 0);
    const candidates = withGaps.length > 0 ? withGaps : results;
    const { probe, verdict } = candidates[this.counts.passed % candidates.length] as Result;
    const { source, address, port, protocol } = probe.attempt;
    const text = await this.#fleet.plane.must([
      "explain",
      source,
      address,
      `${port}/${protocol}`,
      `--interface=${arrivalOf(probe.from, probe.to)}`,
      "--json",
    ]);
    const { allowed, gaps } = JSON.parse(text) as ConnectionVerdict;
    // Unlike this test, the command cannot know that no name has this address.
    const others = gaps.filter(({ kind }) => kind !== "domain");
    const agrees = allowed === verdict.allowed && isDeepStrictEqual(others, verdict.gaps);
    return agrees ? [] : [`the command differs on ${probe.name}: ${text}`];
  }

  /**
   * An open connection must go on if a new one passes. Otherwise it must end, under a quarantine or if `stopped`
   * has it. That leaves out the calls by name. Afterwards, every TCP probe that passes has an open connection.
   */
  async #openConnectionFaults(
    results: readonly Outcome[],
    stopped: ReadonlySet<Probe>,
  ): Promise<string[]> {
    const earlier = this.#open;
    this.#open = new Map();
    const faults: string[] = [];
    // A timed rollback can come after the probe, so `passed` may no longer hold.
    const checkOne = async ({ probe, passed }: Outcome) => {
      const { name, attempt } = probe;
      const { peer } = probe.from.machine;
      if (!earlier.has(name)) {
        if (passed)
          await peer.hold(name, attempt).then(
            () => this.#open.set(name, probe),
            () => undefined,
          );
        return;
      }
      const isAlive = (await peer.echo(name, passed ? DEADLINE_MS / 4 : SILENCE_MS)) === "open";
      if (isAlive) this.#open.set(name, probe);
      else if (passed && this.#hadOtherRules) return;
      const mustGoOn = passed && (isAlive || (await passes(probe, true)));
      if (!mustGoOn && !this.#fleet.isIsolated(probe) && !stopped.has(probe)) return;
      this.counts[passed ? "kept" : "cut"] += 1;
      if (isAlive !== passed)
        faults.push(`the open connection ${name} ${isAlive ? "goes on" : "stopped"}`);
    };
    await Promise.all(
      results.filter(({ probe }) => probe.attempt.protocol === "tcp").map(checkOne),
    );
    return faults;
  }
}

function tryAll(explained: readonly Explained[]): Promise<Result[]> {
  return Promise.all(
    explained.map(async (each) => ({
      ...each,
      passed: await passes(each.probe, each.verdict.allowed || each.verdict.mayPass === true),
    })),
  );
}

function isOnTrial({ tree }: FleetSnapshot): boolean {
  return tree.waiting?.commit !== undefined;
}

function describeOutcome({ probe, passed }: Outcome): string {
  return `${probe.name} ${passed ? "passed" : "was dropped"}`;
}

function describe(result: Result): string {
  const { verdict } = result;
  const gaps = verdict.gaps.map(({ kind, workload }) => `; gap ${kind} at ${workload}`).join("");
  return `${describeOutcome(result)}; explain: ${verdict.reason}${gaps}`;
}
