import { document } from "../../support/chaos/estate.ts";
import type { Document, Operator, Reported } from "../../support/plane/operator.ts";

/** Workloads per application. */
const APP = 20;
/** Maximum number of workloads that allow the monitors. */
const MONITORED = 1000;

/** A repeatable change: each round undoes the previous one. */
export interface Change {
  /** Number of workloads whose policy changes. */
  readonly affected: number;
  readonly make: (operator: Operator, round: number) => Promise<void>;
}

/**
 * A fleet of applications in a ring. Each allows its two neighbours, its clients and one shared
 * network. The workloads are guests, dealt out to the hosts in turn.
 */
export class Ring {
  readonly #size: number;
  readonly #hosts: number;
  readonly #apps: number;
  /**
   * Index of the workload that `peer20` toggles as a client of the first application. The next two
   * are permanent clients.
   */
  readonly #client: number;

  constructor(size: number, hosts: number) {
    this.#size = size;
    this.#hosts = hosts;
    this.#apps = Math.max(3, Math.floor(size / APP));
    this.#client = (7 * APP + 3) % size;
  }

  /** The hosts, which no ruleset selects. Register them before their guests. */
  hosts(): readonly Reported[] {
    const host = (index: number) => ({ id: hostId(index), labels: {}, addresses: [] });
    return Array.from({ length: this.#hosts }, (_, index) => host(index));
  }

  workloads(): readonly Reported[] {
    return Array.from({ length: this.#size }, (_, index) => this.#workload(index));
  }

  tree(): readonly Document[] {
    const monitors = [rule("in", [{ workloads: { role: ["monitor"] } }], 9100)];
    const enforced = { kind: "Inventory", selector: { fleet: ["all"] }, mode: "enforced" };
    return [
      ...Array.from({ length: this.#apps }, (_, app) => this.#application(app)),
      ruleset("monitor", { shared: ["yes"] }, monitors),
      forEverybody(9199),
      document("inventory", "enforced", enforced),
    ];
  }

  /** The changes by name. */
  changes(): ReadonlyMap<string, Change> {
    const relabel = (affected: number, index: number, labels: Reported["labels"]): Change => ({
      affected,
      make: (operator, round) =>
        operator.report(this.#workload(index, round % 2 === 0 ? labels : {})),
    });
    const monitored = Math.min(this.#size, MONITORED);
    const all: Change = {
      affected: this.#size,
      make: (operator, round) => operator.commit([forEverybody(portOf(round))], `round ${round}`),
    };
    const noop: Change = {
      affected: 0,
      make: (operator, round) => operator.commit([forNobody(portOf(round))], `no-op ${round}`),
    };
    return new Map([
      ["noop", noop],
      ["peer20", relabel(APP, this.#client, { client: "app-0" })],
      ["peer1000", relabel(monitored, this.#size - 1, { role: "monitor" })],
      ["move", relabel(4 * APP + 1, 4 * APP + 3, { app: "app-9" })],
      ["all", all],
    ]);
  }

  #workload(index: number, more: Reported["labels"] = {}): Reported {
    const isBehind = (other: number) => index === other + 1 || index === other + 2;
    const labels = {
      fleet: "all",
      app: `app-${Math.floor(index / APP) % this.#apps}`,
      ...(index < MONITORED && { shared: "yes" }),
      ...(isBehind(this.#size - 4) && { role: "monitor" }),
      ...(isBehind(this.#client) && { client: "app-0" }),
      ...more,
    };
    const host = hostId(index % this.#hosts);
    return { id: `w-${index}`, labels, addresses: [addressOf(index)], host };
  }

  #application(app: number): Document {
    const name = `app-${app}`;
    const ahead = (steps: number) => ({
      workloads: { app: [`app-${(app + steps) % this.#apps}`] },
    });
    return ruleset(name, { app: [name] }, [
      rule("next", [ahead(1), { workloads: { client: [name] } }], 443),
      rule("last", [ahead(this.#apps - 1)], 8443),
    ]);
  }
}

/** The port that a round of `all` opens. */
export function portOf(round: number): number {
  return 9200 + round;
}

function hostId(index: number): string {
  return `host-${index}`;
}

function addressOf(index: number): string {
  return `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
}

function forEverybody(port: number): Document {
  return ruleset("every", { fleet: ["all"] }, [rule("in", [{ cidr: "10.250.0.0/16" }], port)]);
}

function forNobody(port: number): Document {
  return ruleset("unused", { fleet: ["none"] }, [rule("in", [{ cidr: "10.250.0.0/16" }], port)]);
}

function ruleset(name: string, scope: object, rules: readonly object[]): Document {
  return document("ruleset", name, { kind: "Ruleset", scope, rules });
}

function rule(name: string, peers: readonly object[], port: number): object {
  return { name, peers, entries: [{ protocol: "tcp", ports: [String(port)] }] };
}
