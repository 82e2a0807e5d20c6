import type { GuestMachine } from "../host/guest-machine.ts";
import {
  GUESTS,
  type GuestChange,
  type GuestDeclaration,
  guestPrefix,
  isPod,
} from "../schedule/guests.ts";
import type { World } from "./world.ts";

/** Plays Kubernetes, the container runtimes and the operator of the virtual machines. */
export class GuestFleet {
  readonly #world: World;
  /** The key under which each guest runs, or will run, on its current host. */
  readonly #keys = new Map<string, string>();
  #starts = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Performs a change. Guests start and stop when they are due, even after the faults have ended. */
  perform(change: GuestChange): void {
    const world = this.#world;
    switch (change.kind) {
      case "place": {
        const { guest, startMs, stopMs } = change;
        this.#stop(guest.workload, stopMs);
        this.#starts += 1;
        const key = `${guest.workload}/${this.#starts}`;
        this.#keys.set(guest.workload, key);
        world.declare({ kind: "guest", guest });
        world.bus.after(startMs, () => this.#start(guest.workload, key));
        break;
      }
      case "relabel": {
        const guest = this.#declared(change.id);
        if (guest) world.declare({ kind: "guest", guest: { ...guest, labels: change.labels } });
        break;
      }
      case "remove":
        this.#stop(change.id, change.stopMs);
        world.declare({ kind: "deregister", workload: change.id });
        break;
      case "stop":
        this.#stop(change.id, 0);
        break;
      case "revoke":
        world.wish(1, { kind: "revoke", workload: change.host });
        world.bus.after(change.forMs, () => {
          const wish = world.declared.get(change.host);
          if (wish !== undefined) world.declare(wish);
        });
        break;
      case "refuse":
        world.member(change.host).host.guests?.refuseNext();
        break;
      default:
        change satisfies never;
    }
  }

  #declared(id: string): GuestDeclaration | undefined {
    const wish = this.#world.declared.get(id);
    return wish?.kind === "guest" ? wish.guest : undefined;
  }

  #start(workload: string, key: string): void {
    const guest = this.#declared(workload);
    if (guest === undefined || this.#keys.get(workload) !== key) return;
    const { instance, host } = guest;
    const addresses = [this.#freeAddress(host)];
    this.#onHost(host, (running) => {
      // Unlike a pod, a virtual machine cannot run twice on one host.
      for (const other of running.values()) {
        if (other.workload === workload && other.instance === instance) running.delete(other.key);
      }
      running.set(key, { key, workload, instance, addresses, isExempt: false });
    });
    if (isPod(workload)) this.#world.declare({ kind: "guest", guest: { ...guest, addresses } });
  }

  #stop(workload: string, afterMs: number): void {
    const [guest, key] = [this.#declared(workload), this.#keys.get(workload)];
    this.#keys.delete(workload);
    if (guest === undefined || key === undefined) return;
    this.#world.bus.after(afterMs, () => this.#onHost(guest.host, (all) => all.delete(key)));
  }

  #onHost(name: string, change: (running: GuestMachine["running"]) => void): void {
    const { host, actor } = this.#world.member(name);
    if (host.guests !== undefined) change(host.guests.running);
    actor.reducer?.inner.guestsChanged();
  }

  /** Returns the lowest free address, so that addresses are reused at once. */
  #freeAddress(host: string): string {
    const running = this.#world.member(host).host.guests?.running.values() ?? [];
    const declared = GUESTS.flatMap((id) => this.#declared(id) ?? []);
    const used = new Set([...running, ...declared].flatMap(({ addresses }) => addresses));
    for (let last = 1; ; last += 1) {
      const address = `${guestPrefix(host)}${last}`;
      if (!used.has(address)) return address;
    }
  }
}
