/** Looks up the provider's sites, calls them, and compares the outcome with the oracle and `explain`. */
import { connectionVerdict, type FleetModel } from "@ringwall/analysis";
import type { Configuration } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { PacketOracle } from "../../../support/oracle/packets.ts";
import type { SequenceFleet } from "./fleet.ts";
import { type Member, WORKLOADS } from "./network.ts";
import { type Outcome, type Probe, packetOf, passes, siteProbes } from "./probes.ts";
import type { Site } from "./sites.ts";

/** Whether a trusted resolver gave the address after this step, after the one before, or never. */
type Given = "now" | "before" | "never";

interface SiteOutcome extends Outcome {
  readonly given: Given;
  /** True if it passes only if the agent has learned the address. */
  readonly needsName: boolean;
  readonly isRight: boolean;
}

export interface SiteReport {
  readonly outcomes: readonly SiteOutcome[];
  readonly faults: readonly string[];
}

export class SiteChecker {
  /** Connections that depend on a name: to new addresses, to former ones, and to untrusted ones. */
  readonly counts = { hostsByName: 0, guestsByName: 0, remembered: 0, untrusted: 0 };
  readonly #fleet: SequenceFleet;
  /** The probes that passed by name after the previous step. */
  #learned = new Set<string>();

  constructor(fleet: SequenceFleet) {
    this.#fleet = fleet;
  }

  /** Leaves out misplaced guests, which no host filters. */
  async probe(configuration: Configuration, model: FleetModel): Promise<SiteReport> {
    const { network, sites, misplaced } = this.#fleet;
    const oracle = new PacketOracle(configuration, model.workloads);
    const faults: string[] = [];
    const call = (client: Member, site: Site, given: Given) =>
      siteProbes(client, network.get("provider"), site.addresses).map(async (probe) => {
        const outcome = await this.#try(oracle, probe, site.name, given);
        const title = `${probe.name} (${site.name}, given ${given})`;
        if (!outcome.isRight) faults.push(`${title} ${outcome.passed ? "passed" : "was dropped"}`);
        if (given === "before") return outcome;
        const { source: from, address: to, port } = probe.attempt;
        const names = given === "now" ? [site.name] : [];
        const query = { from, to, port, protocol: Protocol.TCP, names };
        const { allowed, reason } = connectionVerdict(configuration, model, query);
        if (outcome.isRight && allowed !== outcome.passed)
          faults.push(`${title}; explain: ${reason}`);
        return outcome;
      });
    const clients = WORKLOADS.map((name) => network.get(name)).filter(
      (each) => !misplaced.has(each),
    );
    const outcomes = clients.map(async (client) => {
      const failed = this.#isIsolated(client) ? [] : await sites.lookUp(client);
      faults.push(...failed.map((name) => `${client.name} got no answer for ${name}`));
      return Promise.all([
        ...call(client, sites.own(client.name), "now"),
        ...call(client, sites.shared, "now"),
        ...call(client, sites.own(client.name, 1), "before"),
        ...call(client, sites.untrusted, "never"),
      ]);
    });
    return { outcomes: (await Promise.all(outcomes)).flat(), faults };
  }

  /** Records the final report of a step. */
  accept({ outcomes }: SiteReport): void {
    const learned = new Set<string>();
    for (const { probe, given } of outcomes.filter(({ needsName }) => needsName)) {
      if (given === "never") this.counts.untrusted += 1;
      if (given === "before" && this.#mustRemember(probe)) this.counts.remembered += 1;
      if (given !== "now") continue;
      this.counts[probe.from.host ? "guestsByName" : "hostsByName"] += 1;
      learned.add(probe.name);
    }
    this.#learned = learned;
  }

  async #try(oracle: PacketOracle, probe: Probe, name: string, given: Given): Promise<SiteOutcome> {
    const passesAs = (...names: string[]) =>
      !this.#isIsolated(probe.from) &&
      oracle.passes(probe.from.name, undefined, { ...packetOf(probe), names });
    const [byAddress, byName] = [passesAs(), passesAs(name)];
    const must = given === "now" || this.#mustRemember(probe) ? byName : byAddress;
    const may = given === "never" ? byAddress : byName;
    const passed = await passes(probe, must);
    return { probe, passed, given, needsName: byName && !byAddress, isRight: passed ? may : !must };
  }

  #mustRemember({ name, from }: Probe): boolean {
    return this.#learned.has(name) && !this.#fleet.mayHaveForgotten(from.host ?? from);
  }

  #isIsolated(client: Member): boolean {
    return [client, client.host ?? client].some((each) => this.#fleet.quarantines.has(each));
  }
}
