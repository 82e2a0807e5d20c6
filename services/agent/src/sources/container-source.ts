import { isDeepStrictEqual } from "node:util";
import type {
  ContainerPlan,
  Containers,
  LocalGuest,
  TableEnforcer,
  TableEnforcerOptions,
} from "@ringwall/agent";
import type { GuestOptions } from "../guest-options.ts";
import type { GuestSource } from "./guest-source.ts";

export interface ContainerSourceDeps extends Pick<TableEnforcerOptions, "found"> {
  /** Absent if the agent follows no container engine. */
  readonly containers?: Containers | undefined;
}

/** The containers of the admitted projects, beside any VMs. */
export class ContainerSource implements GuestSource {
  readonly name = "containers";
  readonly kind = "containers";
  running: readonly LocalGuest[] | undefined;
  /** Undefined while no project is admitted. */
  plan: ContainerPlan | undefined;
  readonly #options: GuestOptions;
  readonly #deps: ContainerSourceDeps;
  #vms: readonly LocalGuest[] | undefined;
  #feed: (() => void) | undefined;

  constructor(options: GuestOptions, deps: ContainerSourceDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#vms = options.source.kind === "file" ? undefined : [];
  }

  /** The guests of the guests file. Undefined until a valid one has been read. */
  get vms(): readonly LocalGuest[] | undefined {
    return this.#vms;
  }

  /** The enforcer gets both kinds together, because a container must not take a VM's address. */
  setVms(vms: readonly LocalGuest[]): void {
    this.#vms = vms;
    this.#replan();
    this.#feed?.();
  }

  start(enforcer: TableEnforcer, changed: () => void): Promise<void> {
    const { containers, found } = this.#deps;
    containers?.confirmWith(found);
    this.#feed = () => {
      enforcer.replace(this.#vms, this.plan);
      this.running = this.#vms && [...this.#vms, ...(this.plan?.guests ?? [])];
      changed();
    };
    containers?.watch(() => {
      if (this.#replan()) this.#feed?.();
    });
    enforcer.watch(() => containers?.followRegistry(enforcer.installed?.inputs));
    this.#replan();
    this.#feed();
    return Promise.resolve();
  }

  stop(): void {
    this.#feed = undefined;
  }

  /** Returns true if the plan has changed. */
  #replan(): boolean {
    const plan = this.#deps.containers?.plan(this.#vms ?? [], this.#options);
    if (isDeepStrictEqual(plan, this.plan)) return false;
    this.plan = plan;
    return true;
  }
}
