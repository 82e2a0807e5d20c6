import type { AgentLog, GuestsFileCopy, TableEnforcer } from "@ringwall/agent";
import type { ContainerSource } from "./container-source.ts";
import type { GuestSource } from "./guest-source.ts";
import { type GuestsFileListener, watchGuestsFile } from "./guests-file-watcher.ts";

interface VmSourceDeps {
  readonly path: string;
  readonly copy: GuestsFileCopy;
  /** The host's containers, which share the table with its VMs. */
  readonly containers: ContainerSource;
  readonly log: AgentLog;
}

/** The VMs of the guests file. */
export class VmSource implements GuestSource {
  readonly name = "file";
  readonly kind = "vms";
  readonly #deps: VmSourceDeps;
  readonly #stopped = new AbortController();

  constructor(deps: VmSourceDeps) {
    this.#deps = deps;
  }

  get running(): GuestSource["running"] {
    return this.#deps.containers.running;
  }

  async start(enforcer: TableEnforcer, changed: () => void): Promise<void> {
    const { path, copy, containers, log } = this.#deps;
    const listener: GuestsFileListener = {
      loaded: (guests) => {
        log("info", "guests file loaded", { guests: guests.length });
        containers.setVms(guests);
      },
      reported: (problem) => enforcer.setSourceProblem(problem ?? ""),
    };
    await watchGuestsFile(path, copy, listener, this.#stopped.signal);
    await containers.start(enforcer, changed);
  }

  stop(): void {
    this.#stopped.abort();
    this.#deps.containers.stop();
  }
}
