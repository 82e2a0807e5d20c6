import { create } from "@bufbuild/protobuf";
import { STREAMS, type StreamName } from "@ringwall/streams";
import type { Faults, StreamCopy } from "@ringwall/testkit";
import { InventoryReportSchema } from "@ringwall/wire";
import type { Host } from "../host/host.ts";
import type { KernelTrouble } from "../host/kernel.ts";
import { timedFile } from "../schedule/deadlines.ts";
import { MARKER_LIFE_MS, MARKER_OUTAGE_MS } from "../schedule/markers.ts";
import type { Action } from "../schedule/move.ts";
import { SnapshotDamage } from "./damage-snapshot.ts";
import { GuestFleet } from "./guest-fleet.ts";
import type { Member, World } from "./world.ts";

/** Delay before a host's init system retries loading the ruleset at boot. */
const RULES_AGAIN_MS = 1000;

/** Duration of the final kernel fault. Long enough for a policy change to arrive during it. */
const LAST_TROUBLE_MS = 4000;

/** How long a revoked workload stays registered. */
const REVOKED_MS = 5000;

/** Performs a schedule's actions in a world and ends temporary faults when they expire. */
export class Performer {
  readonly #world: World;
  readonly #guests: GuestFleet;
  readonly #snapshot: SnapshotDamage;
  #noises: Partial<Faults>[] = [];
  #full: (readonly StreamName[])[] = [];
  #leaderless: (readonly StreamName[])[] = [];
  readonly #crashes = new Map<string, { left: number; readonly downMs: number }>();
  /** Incremented by `stopFaults` to cancel all scheduled callbacks. */
  #round = 0;

  constructor(world: World) {
    this.#world = world;
    this.#guests = new GuestFleet(world);
    this.#snapshot = new SnapshotDamage(world.bus);
    world.bus.onStep((actor) => this.#countDown(actor.name));
  }

  perform(action: Action): void {
    const { bus } = this.#world;
    switch (action.kind) {
      case "commit":
        this.#world.commit(action.operator, action.files);
        break;
      case "timed": {
        const files = [timedFile(action.rule, bus.wallMs)];
        if (action.rule.kind === "grant") this.#world.wish(0, { kind: "files", files });
        else this.#world.commit(0, files);
        break;
      }
      case "commit-bad":
        this.#world.wish(action.operator, { kind: "files", files: [action.file] });
        break;
      case "declare":
      case "deregister":
        this.#world.declare(action);
        break;
      case "visit": {
        const { declaration, forMs } = action;
        const { workload } = declaration;
        this.#world.wish(1, { kind: "declare", declaration });
        this.#later(forMs, () => this.#world.wish(1, { kind: "revoke", workload }));
        this.#later(forMs + REVOKED_MS, () =>
          this.#world.wish(1, { kind: "deregister", workload }),
        );
        break;
      }
      case "miss-removal":
        this.#missRemoval(action);
        break;
      case "accept":
        this.#world.wish(0, { kind: "accept", commits: () => this.#world.checker.config.commits });
        break;
      case "server":
        bus.restartServer(action.downMs);
        break;
      case "clock":
        this.#stepClock(action.skewMs, action.isShared);
        break;
      case "backup":
        this.#world.backup = bus.backup();
        break;
      case "restore":
        this.#restore(action.streams, action.downMs);
        break;
      case "wipe":
        this.#lose(action.streams);
        bus.wipe(action.streams, action.downMs);
        this.#world.checker.regressed(action.streams);
        break;
      case "undo-loss":
        this.#undoLoss();
        break;
      case "rollback":
        this.#world.rollBack(action.operator, action.changes);
        break;
      case "start-over":
        this.#startOver(action.parts);
        break;
      case "full":
        this.#fill(action.streams, action.forMs);
        break;
      case "leaderless":
        this.#loseLeaders(action.streams, action.forMs);
        break;
      case "lag":
        this.#noise({ lag: action.lag, lagMs: action.lagMs }, action.forMs);
        break;
      case "noise":
        this.#noise(action.faults, action.forMs);
        break;
      case "guest":
        this.#guests.perform(action.change);
        break;
      case "snapshot":
        this.#snapshot.perform(action.how);
        break;
      case "nothing":
        break;
      default:
        this.#performOnOne(action);
    }
  }

  /**
   * Ends all faults, with three exceptions. Wrong clocks stay wrong. A disk that already holds a policy keeps failing, because
   * that must not stop a newer policy from being installed. And some kernels briefly run out of
   * memory while the last change arrives.
   */
  stopFaults(): void {
    const { bus, denied, members } = this.#world;
    this.#round += 1;
    this.#noises = [];
    this.#crashes.clear();
    bus.setFaults({});
    this.#full = [];
    bus.setFull([]);
    this.#leaderless = [];
    bus.setLeaderless([]);
    for (const filters of denied.values()) filters.length = 0;
    for (const actor of bus.actors.values()) {
      actor.start();
      actor.thaw();
      actor.reconnect();
    }
    for (const member of members.values()) {
      member.tampering = undefined;
      if (member.host.stored === undefined) member.host.disk.trouble = undefined;
      member.host.kernel.trouble = undefined;
      member.host.callMs = 0;
    }
    this.#failSomeKernels();
  }

  /**
   * Two more workloads hide the missed removal. The marker of `late` keeps up the number of records,
   * and `last` is a record that the service finds unchanged, so that it suspects no rollback.
   */
  #missRemoval({ service, declaration }: Extract<Action, { kind: "miss-removal" }>): void {
    const cutMs = 1000;
    const removals = { missed: cutMs, late: MARKER_LIFE_MS, last: 2 * MARKER_LIFE_MS };
    this.#later(cutMs, () =>
      this.perform({ kind: "cut", actor: service, forMs: MARKER_OUTAGE_MS }),
    );
    for (const [name, afterMs] of Object.entries(removals)) {
      const workload = `${declaration.workload}-${name}`;
      this.#world.wish(1, { kind: "declare", declaration: { ...declaration, workload } });
      this.#later(afterMs, () => this.#world.wish(1, { kind: "deregister", workload }));
    }
  }

  #stepClock(skewMs: number, isShared: boolean): void {
    const { bus } = this.#world;
    bus.serverSkewMs = skewMs;
    for (const actor of isShared ? bus.actors.values() : []) actor.clockSkewMs = skewMs;
  }

  #failSomeKernels(): void {
    for (const { host } of this.#world.members.values()) {
      if (this.#world.bus.random() < 0.5) this.#failKernel(host, "no memory", LAST_TROUBLE_MS);
    }
  }

  /** Ends all disk faults. */
  mendDisks(): void {
    for (const { host } of this.#world.members.values()) host.disk.trouble = undefined;
  }

  #performOnOne(action: Extract<Action, { actor: string } | { workload: string }>): void {
    switch (action.kind) {
      case "replace": {
        const actor = this.#world.actor(action.actor);
        actor.stop();
        // A graceful shutdown takes up to five seconds.
        this.#later(5000 + action.downMs, () => actor.start());
        break;
      }
      case "crash":
        this.#crashes.set(action.actor, { left: action.afterMessages, downMs: action.downMs });
        break;
      case "freeze": {
        const actor = this.#world.actor(action.actor);
        actor.freeze();
        this.#later(action.forMs, () => actor.thaw());
        break;
      }
      case "cut": {
        const actor = this.#world.actor(action.actor);
        actor.disconnect();
        this.#later(action.forMs, () => actor.reconnect());
        break;
      }
      case "skew": {
        this.#world.actor(action.actor).clockSkewMs = action.byMs;
        const member = this.#world.members.get(action.actor.slice("agent-".length));
        if (member !== undefined) this.#world.checker.deadlines.skewed(member.host);
        break;
      }
      case "deny": {
        const denied = this.#world.deniedTo(action.actor);
        denied.push(action.filter);
        this.#later(action.forMs, () => {
          const at = denied.indexOf(action.filter);
          denied.splice(at, at < 0 ? 0 : 1);
        });
        break;
      }
      case "deregister":
        break;
      default:
        this.#performOnHost(action, this.#world.member(action.workload));
    }
  }

  #performOnHost(
    action: Exclude<
      Extract<Action, { workload: string }>,
      { kind: "deregister" } | { actor: string }
    >,
    member: Member,
  ): void {
    const { host, actor } = member;
    switch (action.kind) {
      case "inventory": {
        const { addresses, services, annotations } = action.inventory;
        const report = create(InventoryReportSchema, {
          addresses: [...addresses],
          services: [...services],
          annotations: { ...annotations },
        });
        this.#world.report(member, report);
        break;
      }
      case "agent-away":
        actor.stop();
        this.#later(5000 + action.forMs, () => actor.start());
        break;
      case "slow":
        host.callMs = action.callMs;
        break;
      case "refuse":
        host.kernel.refuseNext();
        break;
      case "disk":
        host.disk.trouble = action.trouble;
        this.#later(action.forMs, () => {
          host.disk.trouble = undefined;
        });
        break;
      case "kernel":
        this.#failKernel(host, action.trouble, action.forMs);
        break;
      case "reboot":
        actor.crash();
        host.restarted();
        this.#later(action.downMs, () => this.#startMachine(member));
        break;
      case "lonely-boot":
        actor.crash();
        host.restarted();
        this.#failKernel(host, action.trouble, action.troubleMs);
        this.#startMachine(member);
        actor.disconnect();
        this.#later(action.aloneMs, () => actor.reconnect());
        break;
      case "old-image":
        actor.crash();
        host.oldImage(() => this.#world.bus.random());
        this.#world.checker.forget(host);
        this.#later(1000, () => actor.start());
        break;
      case "tamper":
        member.tampering = action.how;
        this.#later(action.forMs, () => {
          member.tampering = undefined;
        });
        break;
    }
  }

  /**
   * Boots a host: tries to load the saved ruleset, then starts the agent even if that needs
   * retries.
   */
  #startMachine({ host, actor }: Member): void {
    const tryRules = () => {
      if (!host.loadRules()) this.#later(RULES_AGAIN_MS, tryRules);
    };
    tryRules();
    actor.start();
  }

  #failKernel({ kernel }: Host, trouble: KernelTrouble, forMs: number): void {
    kernel.trouble = trouble;
    this.#later(forMs, () => {
      kernel.trouble = undefined;
    });
  }

  #fill(streams: readonly StreamName[], forMs: number): void {
    this.#full.push(streams);
    this.#world.bus.setFull(this.#full.flat());
    this.#later(forMs, () => {
      this.#full = this.#full.filter((each) => each !== streams);
      this.#world.bus.setFull(this.#full.flat());
    });
  }

  #loseLeaders(streams: readonly StreamName[], forMs: number): void {
    this.#leaderless.push(streams);
    this.#world.bus.setLeaderless(this.#leaderless.flat());
    this.#later(forMs, () => {
      this.#leaderless = this.#leaderless.filter((each) => each !== streams);
      this.#world.bus.setLeaderless(this.#leaderless.flat());
    });
  }

  #noise(faults: Partial<Faults>, forMs: number): void {
    this.#noises.push(faults);
    this.#applyNoise();
    this.#later(forMs, () => {
      this.#noises = this.#noises.filter((each) => each !== faults);
      this.#applyNoise();
    });
  }

  #applyNoise(): void {
    const sum: Record<string, number> = {};
    for (const noise of this.#noises) {
      for (const [key, value] of Object.entries(noise)) sum[key] = Math.max(sum[key] ?? 0, value);
    }
    this.#world.bus.setFaults(sum);
  }

  #restore(streams: readonly StreamName[], downMs: number): void {
    const { bus, backup, checker } = this.#world;
    if (backup === undefined) return;
    const copies = new Map(onDisk(backup).filter(([name]) => streams.includes(name)));
    this.#lose(streams);
    bus.restore(copies, downMs);
    checker.regressed(streams);
  }

  #lose(streams: readonly StreamName[]): void {
    const { bus } = this.#world;
    this.#world.beforeLoss ??= bus.backup();
    if (streams.includes("CONFIG") || streams.includes("REGISTRY")) this.#world.mayBeHeld = true;
  }

  #startOver(parts: readonly string[]): void {
    const { bus, checker } = this.#world;
    this.#lose(STREAMS);
    bus.wipe(STREAMS);
    checker.regressed(STREAMS);
    this.#world.startOver(parts);
  }

  #undoLoss(): void {
    const { bus, beforeLoss, checker } = this.#world;
    if (beforeLoss !== undefined) {
      this.#world.beforeLoss = undefined;
      // Undoing the loss discards everything written since.
      this.#world.mayBeHeld = true;
      const copies = new Map<StreamName, StreamCopy>(onDisk(beforeLoss));
      bus.restore(copies, 50);
      checker.regressed(STREAMS);
    }
  }

  #countDown(name: string): void {
    const crash = this.#crashes.get(name);
    if (crash === undefined) return;
    crash.left -= 1;
    if (crash.left < 0) {
      this.#crashes.delete(name);
      const actor = this.#world.actor(name);
      actor.crash();
      this.#later(crash.downMs, () => actor.start());
    }
  }

  #later(delayMs: number, call: () => void): void {
    const round = this.#round;
    this.#world.bus.after(delayMs, () => {
      if (round === this.#round) call();
    });
  }
}

/** Filters out the in-memory streams, which are not backed up and are emptied by a restart. */
function onDisk(copies: ReadonlyMap<StreamName, StreamCopy>): [StreamName, StreamCopy][] {
  return [...copies].filter(([name]) => name !== "OWNERS" && name !== "STATUS");
}
