import { create } from "@bufbuild/protobuf";
import type { StreamName } from "@ringwall/streams";
import { type SimActor, SimBus, type StreamCopy } from "@ringwall/testkit";
import { type InventoryReport, InventoryReportSchema, type WorkloadStatus } from "@ringwall/wire";
import { Checker } from "../check/checker.ts";
import { GuestMachine } from "../host/guest-machine.ts";
import { Host } from "../host/host.ts";
import { enter } from "../host/hosts.ts";
import {
  addressesOf,
  type EstateFile,
  enforcingFile,
  firstFiles,
  WORKLOADS,
} from "../schedule/estate.ts";
import { NODES } from "../schedule/guests.ts";
import type { Setting } from "../schedule/move.ts";
import { wideGuestsOf } from "../schedule/wide-sets.ts";
import { AgentActor } from "./agent-actor.ts";
import { Observed } from "./observed.ts";
import { Operator, type Wish, workloadOf } from "./operator.ts";
import { createService, SERVICES, type Service } from "./services.ts";
import { StatusPoller } from "./status-poller.ts";
import { garbled, misdelivered } from "./tamper.ts";

const OPERATORS = 2;

/** The operator that declares the guests. */
const GUEST_OPERATOR = 1;

const TREES_KEPT = 10;

/** Delay before an agent that exited on its own is restarted. */
const RESTART_MS = 2000;

/** An adapter's request about one workload. */
type AdapterWish = Extract<Wish, { kind: "declare" | "deregister" | "guest" }>;

/** How pushes to an agent are damaged. */
export type Tampering = "garble" | "misdeliver" | undefined;

/** A workload's host with its agent. */
export interface Member {
  readonly workload: string;
  readonly host: Host;
  readonly actor: SimActor<Observed<AgentActor>>;
  inventory: InventoryReport;
  tampering: Tampering;
}

/** A whole control plane with hosts, operators and a checker, on one simulated bus. */
export class World {
  readonly bus: SimBus;
  readonly checker: Checker;
  readonly members = new Map<string, Member>();
  readonly services = new Map<string, SimActor>();
  readonly operators: { readonly operator: Operator; readonly actor: SimActor }[] = [];
  /** The desired configuration tree. */
  readonly tree = new Map<string, EstateFile>();
  /** The desired registry content. */
  readonly declared = new Map<string, AdapterWish>();
  /** Subjects that are denied, by actor; changed in place. */
  readonly denied = new Map<string, string[]>();
  /** The latest messages from gateways to agents, used to simulate misdelivery. */
  readonly #pushes: Uint8Array[] = [];
  readonly #setting: Setting;
  readonly #hosts = new Map<string, Host>();
  /** The desired tree after each recent change, for rollbacks. */
  #trees: ReadonlyMap<string, EstateFile>[] = [];
  /** True if an agent has pending promises that must run before time advances. */
  #goesOn = false;
  backup: ReadonlyMap<StreamName, StreamCopy> | undefined;
  /** Backup taken just before the last loss. */
  beforeLoss: ReadonlyMap<StreamName, StreamCopy> | undefined;
  /** True once CONFIG or REGISTRY was lost. An operator may then have to accept the state. */
  mayBeHeld = false;
  /** The last answer to `status.list`. Only a world with guests asks for it. */
  statuses: readonly WorkloadStatus[] = [];

  readonly #wideGuests: number | undefined;

  constructor(seed: number, setting: Setting) {
    this.#wideGuests = wideGuestsOf(seed);
    this.#setting = setting;
    this.bus = new SimBus({ seed });
    this.checker = new Checker(this.bus, setting.hasClockSteps);
    this.bus.onStep(() => this.checker.stepped());
    for (const service of SERVICES) {
      for (let number = 1; number <= setting.instances; number += 1) {
        this.#spawnService(service, `${service}-${number}`);
      }
    }
    for (const workload of WORKLOADS) this.#spawnAgent(workload);
    for (let number = 0; number < OPERATORS; number += 1) {
      const operator = new Operator(this.bus.names, this.checker.promises());
      const actor = this.bus.spawn(`operator-${number}`, { create: () => operator });
      this.operators.push({ operator, actor });
    }
    if (setting.hasGuests) {
      const create = () =>
        new StatusPoller(this.bus.names, (rows) => this.checker.guests.listed(rows));
      this.bus.spawn("status-poller", { create });
    }
    this.commit(0, firstFiles());
    if (setting.hasGuests) this.commit(0, [enforcingFile()]);
    for (const workload of WORKLOADS) {
      const labels = { role: workload.slice(0, workload.indexOf("-")), env: "prod" };
      this.declare({
        kind: "declare",
        declaration: { workload, labels, addresses: [], services: [] },
      });
    }
  }

  /** Advances virtual time by `forMs`, running pending promises between events. */
  async run(forMs: number): Promise<void> {
    const untilMs = this.bus.nowMs + forMs;
    enter({ hosts: this.#hosts, nowMs: () => this.bus.nowMs });
    while (!this.bus.runTo(untilMs, () => this.#goesOn)) {
      await turn();
      this.#goesOn = false;
      this.checker.settleHosts();
    }
    for (const { host, actor } of this.members.values())
      this.checker.look(host, actor.running, actor.clockSkewMs);
  }

  /** Returns the actor with this name. */
  actor(name: string): SimActor {
    const actor = this.bus.actors.get(name);
    if (actor === undefined) throw new RangeError(`there is no actor "${name}"`);
    return actor;
  }

  member(workload: string): Member {
    const member = this.members.get(workload);
    if (member === undefined) throw new RangeError(`there is no workload "${workload}"`);
    return member;
  }

  /** Updates the desired tree and has an operator commit the files. */
  commit(operator: number, files: readonly EstateFile[]): void {
    for (const file of files) this.tree.set(`${file.layer} ${file.path}`, file);
    this.#trees = [...this.#trees, new Map(this.tree)].slice(-TREES_KEPT);
    this.wish(operator, { kind: "files", files });
  }

  /** Has an operator revert the tree to its state `changes` changes ago. */
  rollBack(operator: number, changes: number): void {
    const former = this.#trees.at(-1 - changes) ?? this.#trees[0] ?? new Map();
    const files = Array.from(this.tree, ([key, file]) => {
      return former.get(key) ?? { ...file, text: undefined };
    });
    this.commit(operator, files);
  }

  /**
   * Recovers from a total loss: accepts the state, applies `parts` of the tree and admits workloads
   * by id.
   */
  startOver(parts: readonly string[]): void {
    this.wish(0, { kind: "accept", commits: () => this.checker.config.commits });
    const files = [...this.tree.values()].filter(({ path }) =>
      parts.some((part) => path.startsWith(`policy/${part}/`)),
    );
    this.wish(0, { kind: "files", files });
    for (const workload of WORKLOADS) this.#wishOf(workload, { kind: "admit", workload });
  }

  /** Has an adapter declare or deregister a workload. */
  declare(wish: AdapterWish): void {
    const workload = workloadOf(wish) ?? "";
    this.declared.set(workload, wish);
    this.#wishOf(workload, wish);
    if (wish.kind === "declare" && this.members.get(workload)?.host.guests !== undefined) {
      this.#wishOf(workload, { kind: "node", workload });
    }
  }

  /** Queues a request with the operator that is responsible for the workload. */
  #wishOf(workload: string, wish: Wish): void {
    const index = WORKLOADS.findIndex((each) => each === workload);
    this.wish(index < 0 ? GUEST_OPERATOR : index, wish);
  }

  /** Queues a request with an operator and wakes it. */
  wish(operator: number, wish: Wish): void {
    const chosen = this.operators[operator % OPERATORS];
    chosen?.operator.wish(wish);
    chosen?.actor.deliver({ kind: "again", tag: "wish" });
  }

  /** Returns the mutable list of subjects denied to an actor. */
  deniedTo(name: string): string[] {
    let denied = this.denied.get(name);
    if (denied === undefined) {
      denied = [];
      this.denied.set(name, denied);
    }
    return denied;
  }

  /** Changes a host's inventory and notifies its agent. */
  report(member: Member, inventory: InventoryReport): void {
    member.inventory = inventory;
    member.actor.reducer?.inner.report();
  }

  #spawnService(service: Service, name: string): void {
    const actor = this.bus.spawn(name, {
      denied: this.deniedTo(name),
      create: (life) => {
        const instance = `${name}-${life}`;
        const reducer = createService(
          service,
          instance,
          this.bus.names,
          this.#setting,
          this.#wideGuests,
        );
        if (service === "registrar") {
          return new Observed(reducer, {
            wants: (effects) => this.checker.registrarWants(effects),
          });
        }
        if (service !== "gateway") return reducer;
        return new Observed(reducer, {
          takes: (message) => this.checker.gatewayTakes(instance, message),
          wants: (effects) => {
            this.checker.gatewayWants(instance, effects);
            for (const effect of effects) {
              if (effect.kind === "publish" && effect.subject.endsWith(".down")) {
                this.#pushes.push(effect.payload);
              }
            }
            this.#pushes.splice(0, this.#pushes.length - 16);
          },
        });
      },
    });
    this.services.set(name, actor);
  }

  #spawnAgent(workload: string): void {
    const name = `agent-${workload}`;
    const source = this.#setting.hasGuests ? NODES.get(workload) : undefined;
    const host = new Host(workload, this.checker, source && new GuestMachine(source));
    this.#hosts.set(workload, host);
    this.checker.watch(host);
    const parts = {
      names: this.bus.names,
      host,
      guestChecks: this.checker.guests.hosts.get(workload),
      inventory: () => member.inventory,
      tampered: (payload: Uint8Array) => this.#tampered(member, payload),
      wake: (delayMs: number, tag: string) =>
        this.bus.after(delayMs, () => this.actor(name).deliver({ kind: "again", tag })),
      goesOn: () => {
        this.#goesOn = true;
      },
      ended: () => {
        this.actor(name).crash();
        this.bus.after(RESTART_MS, () => this.actor(name).start());
      },
    };
    const actor = this.bus.spawn(name, {
      denied: this.deniedTo(name),
      create: (life) =>
        new Observed(new AgentActor(parts, life), {
          wants: (effects) => this.checker.agentWants(host, effects),
        }),
    });
    const inventory = create(InventoryReportSchema, {
      addresses: [...addressesOf(workload, 0)],
      services: [`shop/${workload.slice(0, workload.indexOf("-"))}`],
    });
    const member: Member = { workload, host, actor, inventory, tampering: undefined };
    this.members.set(workload, member);
  }

  #tampered({ tampering }: Member, payload: Uint8Array): Uint8Array | undefined {
    switch (tampering) {
      case "garble":
        return garbled(payload);
      case "misdeliver":
        return misdelivered(payload, this.#pushes[Math.floor(this.bus.random() * 16)]);
      default:
        return undefined;
    }
  }
}

/** Resolves after all pending microtasks have run. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
