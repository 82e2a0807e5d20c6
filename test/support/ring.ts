import { document } from "./chaos/estate.ts";
import type { Document, Operator, Reported } from "./plane/operator.ts";

/** Workloads per application. */
export const APP = 20;
/** Maximum number of workloads that allow the monitors. */
const MONITORED = 1000;
/** The distance between the workloads that join a set in turn. It is coprime to round sizes. */
const STRIDE = 7;
/** The network that every workload allows. */
export const SHARED_NETWORK = "10.250.0.0/16";

/** What one round changes: a workload's labels, or the port of a rule for all workloads or none. */
export type Edit =
  | { readonly kind: "relabel"; readonly before: Reported; readonly after: Reported }
  | { readonly kind: "port"; readonly scope: "all" | "none"; readonly port: number };

/** A repeatable change. No round restores an earlier state, whose content would be stored already. */
export interface Change {
  /** Number of workloads whose policy changes. */
  readonly affected: number;
  readonly make: (operator: Operator, round: number) => Promise<void>;
}

/** A change that other systems can make too. Call either `edit` or `make` for each round, in order. */
export interface RingChange extends Change {
  readonly edit: (round: number) => Edit;
}

/**
 * A fleet of applications in a ring. Each allows its two neighbours, its clients and one shared
 * network. The workloads are guests, dealt out to the hosts in turn.
 */
export class Ring {
  readonly #size: number;
  readonly #hosts: number;
  readonly #apps: number;
  /** The workloads whose labels have changed, by index. */
  readonly #relabelled = new Map<number, Reported>();
  readonly #nextClient = this.#rotate(7 * APP + 3, "client", "app-0");
  readonly #nextMonitor = this.#rotate(2 * APP + 1, "role", "monitor");
  #lastMoved = -1;

  constructor(size: number, hosts: number) {
    this.#size = size;
    this.#hosts = hosts;
    this.#apps = Math.max(3, Math.floor(size / APP));
    // Each set starts with two members.
    for (const round of [-4, -2]) {
      this.#nextClient(round);
      this.#nextMonitor(round);
    }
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
  changes(): ReadonlyMap<string, RingChange> {
    const change = (affected: number, edit: RingChange["edit"]): RingChange => ({
      affected,
      edit,
      make: (operator, round) => makeEdit(operator, edit(round)),
    });
    return new Map([
      ["noop", change(0, (round) => ({ kind: "port", scope: "none", port: portOf(round) }))],
      ["peer20", change(APP, this.#nextClient)],
      ["peer1000", change(Math.min(this.#size, MONITORED), this.#nextMonitor)],
      ["move", change(4 * APP + 1, (round) => this.#move(round))],
      ["all", change(this.#size, (round) => ({ kind: "port", scope: "all", port: portOf(round) }))],
    ]);
  }

  /** In even rounds a third workload gets the label. In odd ones, the oldest of the three loses it. */
  #rotate(first: number, key: string, value: string): RingChange["edit"] {
    return (round) => {
      const isJoining = round % 2 === 0;
      const turn = Math.floor(round / 2) + (isJoining ? 2 : 0);
      return this.#relabel(
        (first + turn * STRIDE) % this.#size,
        key,
        isJoining ? value : undefined,
      );
    };
  }

  /** Moves a workload between two applications, in alternating directions. */
  #move(round: number): Edit {
    const [from, to] = round % 2 === 0 ? ["app-4", "app-9"] : ["app-9", "app-4"];
    const members = this.workloads().flatMap(({ labels }, index) =>
      labels.app === from && index !== this.#lastMoved ? [index] : [],
    );
    this.#lastMoved = members[(3 + round * STRIDE) % members.length] ?? 0;
    return this.#relabel(this.#lastMoved, "app", to);
  }

  #relabel(index: number, key: string, value: string | undefined): Edit {
    const before = this.#workload(index);
    const { [key]: _replaced, ...others } = before.labels;
    const after = { ...before, labels: value === undefined ? others : { ...others, [key]: value } };
    this.#relabelled.set(index, after);
    return { kind: "relabel", before, after };
  }

  #workload(index: number): Reported {
    const relabelled = this.#relabelled.get(index);
    if (relabelled !== undefined) return relabelled;
    const labels = {
      fleet: "all",
      app: `app-${Math.floor(index / APP) % this.#apps}`,
      ...(index < MONITORED && { shared: "yes" }),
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

/** Makes an edit in Ringwall. */
export function makeEdit(operator: Operator, edit: Edit): Promise<void> {
  if (edit.kind === "relabel") return operator.report(edit.after);
  const ruleset = edit.scope === "all" ? forEverybody(edit.port) : forNobody(edit.port);
  return operator.commit([ruleset], `port ${edit.port} for ${edit.scope}`);
}

/** The port that a round of `all` opens. */
function portOf(round: number): number {
  return 9200 + round;
}

function hostId(index: number): string {
  return `host-${index}`;
}

function addressOf(index: number): string {
  return `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
}

function forEverybody(port: number): Document {
  return ruleset("every", { fleet: ["all"] }, [rule("in", [{ cidr: SHARED_NETWORK }], port)]);
}

function forNobody(port: number): Document {
  return ruleset("unused", { fleet: ["none"] }, [rule("in", [{ cidr: SHARED_NETWORK }], port)]);
}

export function ruleset(name: string, scope: object, rules: readonly object[]): Document {
  return document("ruleset", name, { kind: "Ruleset", scope, rules });
}

export function rule(name: string, peers: readonly object[], port: number): object {
  return { name, peers, entries: [{ protocol: "tcp", ports: [String(port)] }] };
}
