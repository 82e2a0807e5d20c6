import { document } from "./chaos/estate.ts";
import type { Document, Operator, Reported } from "./plane/operator.ts";

/** Workloads per application. */
export const APP = 20;
/** Maximum number of workloads that allow the monitors. */
const MONITORED = 1000;
/** The distance between the workloads that join a set in turn. It is coprime to round sizes. */
const STRIDE = 7;
/** The rounds before the first, which give each set its first two members. */
const FIRST_JOINS = [-4, -2];
/** The network that every workload allows. */
const SHARED_NETWORK = "10.250.0.0/16";
/** The port of a rule for all workloads, before the first round changes it. */
const FIRST_PORT = 9199;
const EVERYBODY = { fleet: ["all"] };

/** Gives a workload other labels. */
export interface Relabel {
  readonly kind: "relabel";
  readonly before: Reported;
  readonly after: Reported;
}

/** Changes the port of an inbound rule for all workloads or none, or of the outbound rule. */
export interface PortEdit {
  readonly kind: "port";
  readonly scope: "all" | "none" | "outbound";
  readonly port: number;
}

/** Labels some workloads, and then adds rulesets for all workloads. */
export interface Extension {
  readonly kind: "extend";
  readonly labelled: readonly Reported[];
  readonly rulesets: readonly Document[];
}

/** One change of the fleet. */
export type Edit = Relabel | PortEdit | Extension;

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
  readonly #nextBlocked = this.#rotate(5 * APP + 5, "blocked", "yes");
  #lastMoved = -1;

  constructor(size: number, hosts: number) {
    this.#size = size;
    this.#hosts = hosts;
    this.#apps = Math.max(3, Math.floor(size / APP));
    for (const round of FIRST_JOINS) {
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
    const enforced = { kind: "Inventory", selector: EVERYBODY, mode: "enforced" };
    return [
      ...Array.from({ length: this.#apps }, (_, app) => this.#application(app)),
      ruleset("monitor", { shared: ["yes"] }, monitors),
      forEverybody(FIRST_PORT),
      document("inventory", "enforced", enforced),
    ];
  }

  /** The changes by name. */
  changes(): ReadonlyMap<string, RingChange> {
    return new Map([
      ["noop", change(0, nextPort("none"))],
      ["peer20", change(APP, this.#nextClient)],
      ["peer1000", change(Math.min(this.#size, MONITORED), this.#nextMonitor)],
      ["move", change(4 * APP + 1, (round) => this.#move(round))],
      ["all", change(this.#size, nextPort("all"))],
    ]);
  }

  /** Gives every workload a deny rule and an outbound rule. Call it at most once. */
  extend(): Extension {
    const labelled = FIRST_JOINS.map((round) => this.#nextBlocked(round).after);
    const deny = { ...rule("blocked", [{ workloads: { blocked: ["yes"] } }], 443), action: "deny" };
    const denial = { kind: "Ruleset", tier: "admin", scope: EVERYBODY, rules: [deny] };
    const rulesets = [document("ruleset", "blocked", denial), outbound(FIRST_PORT)];
    return { kind: "extend", labelled, rulesets };
  }

  /** The changes that need the rules of `extend`, by name. */
  extendedChanges(): ReadonlyMap<string, RingChange> {
    return new Map([
      ["deny", change(this.#size, this.#nextBlocked)],
      ["outbound", change(this.#size, nextPort("outbound"))],
    ]);
  }

  /** In even rounds a third workload gets the label. In odd ones, the oldest of the three loses it. */
  #rotate(first: number, key: string, value: string): (round: number) => Relabel {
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

  #relabel(index: number, key: string, value: string | undefined): Relabel {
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
export async function makeEdit(operator: Operator, edit: Edit): Promise<void> {
  switch (edit.kind) {
    case "relabel":
      return operator.report(edit.after);
    case "port":
      return operator.commit([rulesetAfter(edit)], `port ${edit.port} for ${edit.scope}`);
    case "extend":
      await operator.reportAll(edit.labelled);
      return operator.commit(edit.rulesets, "more rulesets");
  }
}

/** Returns the ruleset that a change of a port commits. */
export function rulesetAfter({ scope, port }: PortEdit): Document {
  return { all: forEverybody, none: forNobody, outbound }[scope](port);
}

function change(affected: number, edit: RingChange["edit"]): RingChange {
  return { affected, edit, make: (operator, round) => makeEdit(operator, edit(round)) };
}

function nextPort(scope: PortEdit["scope"]): RingChange["edit"] {
  return (round) => ({ kind: "port", scope, port: FIRST_PORT + 1 + round });
}

function hostId(index: number): string {
  return `host-${index}`;
}

function addressOf(index: number): string {
  return `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
}

function forEverybody(port: number): Document {
  return ruleset("every", EVERYBODY, [rule("in", [{ cidr: SHARED_NETWORK }], port)]);
}

function forNobody(port: number): Document {
  return ruleset("unused", { fleet: ["none"] }, [rule("in", [{ cidr: SHARED_NETWORK }], port)]);
}

/** Lets every workload call one application, and denies its other outbound connections. */
function outbound(port: number): Document {
  const rules = [rule("out", [{ workloads: { app: ["app-1"] } }], port)];
  return document("ruleset", "outbound", { kind: "Ruleset", scope: EVERYBODY, outbound: rules });
}

export function ruleset(name: string, scope: object, rules: readonly object[]): Document {
  return document("ruleset", name, { kind: "Ruleset", scope, rules });
}

export function rule(name: string, peers: readonly object[], port: number): object {
  return { name, peers, entries: [{ protocol: "tcp", ports: [String(port)] }] };
}
