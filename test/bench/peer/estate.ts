import { document } from "../../support/chaos/estate.ts";
import type { Document, Operator, Reported } from "../../support/chaos/operator.ts";
import { agentId } from "../fanout/protocol.ts";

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
 * network.
 */
export class Ring {
  readonly #size: number;
  readonly #apps: number;
  /**
   * Index of the workload that `peer20` toggles as a client of the first application. The next two
   * are permanent clients.
   */
  readonly #client: number;

  constructor(size: number) {
    this.#size = size;
    this.#apps = Math.max(3, Math.floor(size / APP));
    this.#client = (7 * APP + 3) % size;
  }

  /** The address that the first workload allows only after even rounds of `peer20`. */
  get clientAddress(): string {
    return addressOf(this.#client);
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
    // The workload that becomes a monitor is not itself affected.
    const monitored = Math.min(this.#size - 1, MONITORED);
    const all: Change = {
      affected: this.#size,
      make: (operator, round) => operator.commit([forEverybody(9200 + round)], `round ${round}`),
    };
    return new Map([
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
    return { id: agentId(index), labels, addresses: [addressOf(index)] };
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

function addressOf(index: number): string {
  return `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
}

function forEverybody(port: number): Document {
  return ruleset("every", { fleet: ["all"] }, [rule("in", [{ cidr: "10.250.0.0/16" }], port)]);
}

function ruleset(name: string, scope: object, rules: readonly object[]): Document {
  return document("ruleset", name, { kind: "Ruleset", scope, rules });
}

function rule(name: string, peers: readonly object[], port: number): object {
  return { name, peers, entries: [{ protocol: "tcp", ports: [String(port)] }] };
}
