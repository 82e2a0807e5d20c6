import type { Peer } from "@ringwall/devenv";
import { eventually, type NatsServer } from "@ringwall/testkit";
import { document } from "../../support/chaos/estate.ts";
import { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import { attachGuest } from "../../support/lab/routed-guest.ts";
import { DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import type { Document } from "../../support/plane/operator.ts";
import { GuardedHost, PORTS } from "./guarded-host.ts";

/**
 * The four kinds of test host: never enforced, enforced, and tightened or loosened by the change.
 */
export const HOST_STATES = ["never", "enforced", "tightening", "loosening"] as const;

/** A kind of test host, named after the change's effect on it. */
export type HostState = (typeof HOST_STATES)[number];

/** All probed workloads. The guest runs on the tightening host, and has the same rules. */
export const TARGETS = [...HOST_STATES, "guest"] as const;

/** A probed workload. */
export type Target = (typeof TARGETS)[number];

const GUEST = { host: "tightening", address: "10.30.0.2" } as const;

/** Selects the configuration before or after the change. */
export type Declared = "before" | "after";

/**
 * Who may reach port 81: "stranger" on the tightening host before the change, and "friend" on the
 * loosening host after it.
 */
const CHANGED = { tightening: "stranger", loosening: "friend" } as const;
/** Like port 80, for a server that a test starts. */
export const TALKING_PORT = 82;
const SETTLE_MS = 120_000;
const TRY_MS = 400;

/** One connection attempt to a test host or the guest. */
export interface Probe {
  readonly state: Target;
  readonly from: "friend" | "stranger";
  readonly port: 80 | 81;
}

/**
 * A control plane of real processes, and one host of each kind on a real kernel. Before and after
 * the change, every enforced host allows "friend" and denies "stranger" on port 80.
 */
export class GuardedEstate extends Lab {
  readonly hosts = new Map<HostState, GuardedHost>();
  #targets: readonly Target[] = [];
  #commits = 0;

  /**
   * Starts the control plane and the targets, and waits until the initial policy is in
   * force. `prepare` gets each host before its agent starts.
   */
  static async open(
    targets: readonly Target[],
    prepare?: (host: GuardedHost) => void,
  ): Promise<GuardedEstate> {
    const estate = await GuardedEstate.start({
      plane: { separate: DELIVERY_SERVICES },
      hosts: { friend: { addresses: ["10.1.0.1/16"] }, stranger: { addresses: ["10.1.0.2/16"] } },
      ports: [],
    });
    return estate.setUp(async () => {
      await estate.#addTargets(targets);
      for (const host of estate.hosts.values()) prepare?.(host);
      await estate.#begin();
    });
  }

  get nats(): NatsServer {
    return this.plane.nats;
  }

  get callers(): Readonly<Record<Probe["from"], Peer>> {
    return { friend: this.host("friend").peer, stranger: this.host("stranger").peer };
  }

  /**
   * Commits a configuration and waits for the acknowledgement. `units` replaces the default
   * inventory unit.
   */
  async declare(declared: Declared, units: readonly Document[] = [GUARDED]): Promise<void> {
    this.#commits += 1;
    await this.plane.operator.commit(documentsOf(declared, units), `${declared} ${this.#commits}`);
  }

  /** Registers a target. If `isWhole` is false, omits the label that selects it for enforcement. */
  async label(state: Target, isWhole = true): Promise<void> {
    const guarded = state === "never" || !isWhole ? {} : { guarded: "yes" };
    await this.plane.operator.report({
      id: state,
      labels: { host: hostOf(state), ...guarded },
      addresses: [this.#address(state)],
      ...(state === "guest" ? { host: GUEST.host } : {}),
    });
  }

  /** Sends the probes and returns whether each one connected. */
  async passes(probes: readonly Probe[]): Promise<readonly boolean[]> {
    const results = await Promise.all(
      probes.map(({ state, from, port }) => {
        const address = this.#address(state);
        return this.callers[from].try({ protocol: "tcp", address, port }, TRY_MS);
      }),
    );
    return results.map((outcome) => outcome === "open");
  }

  /** Waits until real connections show that every target enforces the `declared` configuration. */
  async settled(declared: Declared, deadlineMs = SETTLE_MS): Promise<void> {
    const probes = this.#targets.flatMap((state) => probesOf(state));
    const wanted = probes.map((probe) => isAllowed(probe, declared)).join();
    await eventually(
      `what was declared ${declared} the change is in force`,
      async () => (await this.passes(probes)).join(),
      (found) => found === wanted,
      deadlineMs,
    );
  }

  async #addTargets(targets: readonly Target[]): Promise<void> {
    this.#targets = targets;
    for (const [index, state] of targets.filter((each) => each !== "guest").entries()) {
      const hasGuests = state === GUEST.host && targets.includes("guest");
      const options = { address: `10.1.1.${index + 1}`, directory: this.file(state), hasGuests };
      const host = this.use(await GuardedHost.add(this.net, state, options));
      this.hosts.set(state, host);
      if (hasGuests) await this.#addGuest(host);
    }
  }

  async #addGuest(host: GuardedHost): Promise<void> {
    const namespace = await this.net.addHost("guest", []);
    await attachGuest(host.host, namespace, GUEST.address);
    await host.listGuests({ guest: GUEST.address });
    await this.use(new Host(namespace, this.file("guest"), { ports: PORTS })).startServer();
    for (const name of ["friend", "stranger"])
      await this.host(name).sh(`ip route add ${GUEST.address} via ${host.address()}`);
  }

  async #begin(): Promise<void> {
    await this.declare("before");
    for (const state of this.#targets) await this.label(state);
    await this.plane.operator.report({
      id: "friend",
      labels: { role: "friend" },
      addresses: ["10.1.0.1"],
    });
    await this.plane.operator.report({
      id: "stranger",
      labels: { role: "stranger" },
      addresses: ["10.1.0.2"],
    });
    for (const host of this.hosts.values()) host.startAgent();
    await this.settled("before");
  }

  #address(state: Target): string {
    if (state === "guest") return GUEST.address;
    const host = this.hosts.get(state);
    if (host === undefined) throw new Error(`this estate has no host "${state}"`);
    return host.address();
  }
}

export function hostOf(target: Target): HostState {
  return target === "guest" ? GUEST.host : target;
}

/** Returns the documents of a configuration. */
export function documentsOf(
  declared: Declared,
  units: readonly Document[] = [GUARDED],
): Document[] {
  return [...units, FRIENDS, ...changed(declared)];
}

/** Returns all probes for a target. */
export function probesOf(state: Target): readonly Probe[] {
  return (["friend", "stranger"] as const).flatMap((from) =>
    ([80, 81] as const).map((port) => ({ state, from, port })),
  );
}

/** True if the `declared` configuration allows the probe. */
export function isAllowed({ state, from, port }: Probe, declared: Declared): boolean {
  if (state === "never") return true;
  if (port === 80) return from === "friend";
  return (
    (hostOf(state) === "tightening" && declared === "before" && from === CHANGED.tightening) ||
    (state === "loosening" && declared === "after" && from === CHANGED.loosening)
  );
}

/** The inventory unit that puts the hosts in enforced mode. */
const GUARDED = inventory("yes");

/** A version of that inventory unit whose selector matches no host. */
export const ORPHANED = inventory("no");

const FRIENDS = ruleset(
  "friends",
  { host: HOST_STATES },
  "friend",
  ["80", `${TALKING_PORT}`],
  true,
);

function inventory(guarded: string): Document {
  const body = { kind: "Inventory", selector: { guarded: [guarded] }, mode: "enforced" };
  return document("inventory", "guarded", body);
}

function changed(declared: Declared): readonly Document[] {
  return (["tightening", "loosening"] as const).map((state) => {
    const enabled = (declared === "before") === (state === "tightening");
    return ruleset(state, { host: [state] }, CHANGED[state], ["81"], enabled);
  });
}

function ruleset(
  name: string,
  scope: Readonly<Record<string, readonly string[]>>,
  role: string,
  ports: readonly string[],
  enabled: boolean,
): Document {
  const peers = [{ workloads: { role: [role] } }];
  const rules = [{ name: "in", peers, entries: [{ protocol: "tcp", ports }] }];
  return document("ruleset", name, { kind: "Ruleset", enabled, scope, rules });
}
