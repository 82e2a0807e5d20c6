/** Compares real packets with what `explain` and `status` say. */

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
import { AgentState, type WorkloadStatus } from "@ringwall/wire";
import { PacketOracle } from "../../../support/oracle/packets.ts";
import { DEADLINE_MS, type Fleet } from "./fleet.ts";
import { addressesOf, arrivalOf, type Member, WORKLOADS } from "./network.ts";
import {
  allProbes,
  linkLocalProbes,
  type Outcome,
  type Probe,
  packetOf,
  passes,
  SILENCE_MS,
} from "./probes.ts";
import { SiteChecker } from "./site-checker.ts";

const POLL_MS = 200;

/** What the control plane says at one moment. */
interface View {
  readonly snapshot: FleetSnapshot;
  readonly statuses: readonly WorkloadStatus[];
}

interface Result extends Outcome {
  readonly verdict: ConnectionVerdict;
}

export class Checker {
  /** How many new connections passed, were dropped or met a gap, and how many open ones were kept or cut. */
  readonly counts = { passed: 0, dropped: 0, gaps: 0, kept: 0, cut: 0 };
  /** Connections that only a tunnel admits: how many came through it, and how many came another way. */
  readonly tunnelCounts = { throughTunnel: 0, besideTunnel: 0 };
  readonly sites: SiteChecker;
  readonly #fleet: Fleet;
  readonly #operator: Operator;
  /** The names of the probes that have an open connection. */
  #open = new Set<string>();

  constructor(fleet: Fleet, operator: Operator) {
    this.#fleet = fleet;
    this.sites = new SiteChecker(fleet);
    this.#operator = operator;
  }

  /**
   * Returns every disagreement that outlasts the fleet's convergence.
   *
   * @param isInForce If true, a denied packet must not pass even at the first attempt.
   */
  async check(isInForce: boolean): Promise<string[]> {
    const deadline = performance.now() + DEADLINE_MS;
    for (;;) {
      const view = await this.#settledView();
      const { configuration, registry } = view.snapshot;
      const model = new FleetModel(registry.workloads, view.statuses);
      const [results, sites, linkLocal] = await Promise.all([
        this.#probe(view, model),
        this.sites.probe(configuration, model),
        this.#linkLocalFaults(view),
      ]);
      const wrong = results.filter((result) => !this.#isRight(result, view));
      const faults = [...wrong.map(describe), ...sites.faults, ...linkLocal];
      if (faults.length === 0) faults.push(...(await this.#commandFaults(results)));
      if (faults.length === 0) {
        for (const { verdict, passed } of results) {
          this.counts[verdict.gaps.length > 0 ? "gaps" : passed ? "passed" : "dropped"] += 1;
        }
        this.#countTunnels(results, new PacketOracle(configuration, model.workloads));
        this.sites.accept(sites);
        return this.#openConnectionFaults([...results, ...sites.outcomes]);
      }
      const surprises = [...wrong, ...sites.outcomes.filter(({ isRight }) => !isRight)];
      if (isInForce && surprises.some(({ passed }) => passed)) return faults;
      if (performance.now() > deadline) return faults;
    }
  }

  async #settledView(): Promise<View> {
    const deadline = performance.now() + DEADLINE_MS;
    for (; ; await sleep(POLL_MS)) {
      const snapshot = await readFleet(this.#operator);
      const view = { snapshot, statuses: await listStatus(this.#operator) };
      const faults = this.#stateFaults(view);
      if (faults.length === 0) return view;
      if (performance.now() > deadline) throw new Error(faults.join("\n"));
    }
  }

  /** Exactly the misplaced guests are DEGRADED, and everyone's addresses are known. */
  #stateFaults({ snapshot, statuses }: View): string[] {
    return WORKLOADS.flatMap((workload) => {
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
  }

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

  #probe({ snapshot }: View, model: FleetModel): Promise<Result[]> {
    const explained = allProbes(this.#fleet.network).map((probe) => {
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
    return Promise.all(
      explained.map(async (each) => ({
        ...each,
        passed: await passes(each.probe, each.verdict.allowed),
      })),
    );
  }

  /** A gap excuses a packet only if it points the right way, is real, and is also in the status. */
  #isRight({ probe, verdict, passed }: Result, { statuses }: View): boolean {
    if (passed && this.#isIsolated(probe)) return false;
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

  /** States what a quarantine promises, without the help of the product. */
  #isIsolated({ from, to, attempt }: Probe): boolean {
    const { quarantines, misplaced } = this.#fleet;
    const isolates = (member: Member | undefined) =>
      member !== undefined &&
      !misplaced.has(member) &&
      quarantines.get(member)?.includes(attempt.source) === false;
    return from !== to.host && [from, to, from.host, to.host].some(isolates);
  }

  /** A bridged guest is closed at its link-local address exactly if it is enforced or cut off. */
  async #linkLocalFaults({ snapshot }: View): Promise<string[]> {
    const { network, misplaced } = this.#fleet;
    const faults = snapshot.workloads.flatMap(({ workload, mode }) => {
      const guest = network.get(workload.id);
      if (guest.link !== "bridged" || misplaced.has(guest)) return [];
      return linkLocalProbes(guest, network.get("office")).map(async (probe) => {
        const isOpen = mode !== "enforced" && !this.#isIsolated(probe);
        const isRight = (await passes(probe, isOpen)) === isOpen;
        return isRight ? [] : [`${probe.name} ${isOpen ? "was dropped" : "passed"}`];
      });
    });
    return (await Promise.all(faults)).flat();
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
   * An open connection must go on if a new one passes, and must stop under a quarantine. It may
   * outlast any other denial. Afterwards, every TCP probe that passes has an open connection.
   */
  async #openConnectionFaults(results: readonly Outcome[]): Promise<string[]> {
    const earlier = this.#open;
    this.#open = new Set();
    const faults: string[] = [];
    // A timed rollback can come after the probe, so `passed` may no longer hold.
    const checkOne = async ({ probe, passed }: Outcome) => {
      const { name, attempt } = probe;
      const { peer } = probe.from.machine;
      if (!earlier.has(name)) {
        if (passed)
          await peer.hold(name, attempt).then(
            () => this.#open.add(name),
            () => undefined,
          );
        return;
      }
      const isAlive = (await peer.echo(name, passed ? DEADLINE_MS / 4 : SILENCE_MS)) === "open";
      if (isAlive) this.#open.add(name);
      const mustGoOn = passed && (isAlive || (await passes(probe, true)));
      if (!mustGoOn && !this.#isIsolated(probe)) return;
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

function describe({ probe, verdict, passed }: Result): string {
  const gaps = verdict.gaps.map(({ kind, workload }) => `; gap ${kind} at ${workload}`).join("");
  return `${probe.name} ${passed ? "passed" : "was dropped"}; explain: ${verdict.reason}${gaps}`;
}
