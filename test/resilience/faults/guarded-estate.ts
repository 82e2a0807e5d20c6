import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BUS_URLS, BusRelay, Netlab, Peer, runTool } from "@ringwall/devenv";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { document } from "../../support/chaos/estate.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import type { Document } from "../../support/plane/operator.ts";
import { GuardedHost } from "./guarded-host.ts";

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
export class GuardedEstate implements AsyncDisposable {
  readonly nats: NatsServer;
  readonly plane: ControlPlane;
  readonly hosts: ReadonlyMap<HostState, GuardedHost>;
  readonly #targets: readonly Target[];
  readonly callers: Readonly<Record<Probe["from"], Peer>>;
  readonly #rest: AsyncDisposableStack;
  #commits = 0;

  private constructor(
    nats: NatsServer,
    plane: ControlPlane,
    hosts: ReadonlyMap<HostState, GuardedHost>,
    targets: readonly Target[],
    callers: Readonly<Record<Probe["from"], Peer>>,
    rest: AsyncDisposableStack,
  ) {
    this.nats = nats;
    this.plane = plane;
    this.hosts = hosts;
    this.#targets = targets;
    this.callers = callers;
    this.#rest = rest;
  }

  /**
   * Starts the control plane and the targets, and waits until the initial policy is in
   * force. `prepare` gets each host before its agent starts.
   */
  static async open(
    targets: readonly Target[],
    prepare?: (host: GuardedHost) => void,
  ): Promise<GuardedEstate> {
    await using made = new AsyncDisposableStack();
    const directory = await mkdtemp(join(tmpdir(), "ringwall-faults-"));
    made.defer(() => rm(directory, { recursive: true, force: true }));
    const nats = await startNats();
    made.defer(() => nats.stop());
    const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
    made.defer(() => plane.close());
    const lab = made.use(await Netlab.open("f"));
    made.use(await BusRelay.open(lab, directory, nats.port));
    const caller = async (name: string, address: string) =>
      made.use(await Peer.start(await lab.addHost(name, [`${address}/16`]), []));
    const callers = {
      friend: await caller("friend", "10.1.0.1"),
      stranger: await caller("stranger", "10.1.0.2"),
    };
    const hosts = new Map<HostState, GuardedHost>();
    for (const [index, state] of targets.filter((each) => each !== "guest").entries()) {
      const nft = await mkdtemp(join(directory, "nft-"));
      const address = `10.1.1.${index + 1}`;
      const host = await GuardedHost.add(lab, state, address, nft, BUS_URLS.v4);
      hosts.set(state, made.use(host));
      prepare?.(host);
    }
    if (targets.includes("guest")) {
      const host = hosts.get(GUEST.host);
      if (host === undefined) throw new Error(`the guest needs the host "${GUEST.host}"`);
      const guest = await lab.addHost("guest", []);
      made.use(await host.addGuest(guest, GUEST.address, join(directory, "guests.yaml")));
      for (const { netns } of [...lab.hosts.values()].filter(({ name }) => name in callers))
        await runTool("ip", ["-n", netns, "route", "add", GUEST.address, "via", host.address]);
    }
    const estate = new GuardedEstate(nats, plane, hosts, targets, callers, made.move());
    try {
      await estate.#begin();
      return estate;
    } catch (error) {
      await estate[Symbol.asyncDispose]();
      throw error;
    }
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

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#rest.disposeAsync();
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
    for (const host of this.hosts.values()) host.start();
    await this.settled("before");
  }

  #address(state: Target): string {
    if (state === "guest") return GUEST.address;
    const host = this.hosts.get(state);
    if (host === undefined) throw new Error(`this estate has no host "${state}"`);
    return host.address;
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
