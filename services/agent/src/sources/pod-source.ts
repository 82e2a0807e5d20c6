import { setTimeout as delay } from "node:timers/promises";
import type { TableEnforcer } from "@ringwall/agent";
import { NriPlugin, type NriPluginOptions } from "../nri/nri-plugin.ts";
import type { GuestSource } from "./guest-source.ts";

/** How long the stored policies wait for a container runtime that accepts but does not answer. */
const FIRST_ATTEMPT_MS = 3000;

/** The pods of a node without NRI, whose addresses come with their policies. */
export const REGISTERED_PODS: GuestSource = {
  name: "registry",
  kind: "pods",
  running: undefined,
  start: () => Promise.resolve(),
  stop: () => undefined,
};

/** The pods that the container runtime reports over NRI. */
export class PodSource implements GuestSource {
  readonly name = "nri";
  readonly kind = "pods";
  readonly #options: Omit<NriPluginOptions, "enforcer">;
  #enforcer: TableEnforcer | undefined;
  #plugin: NriPlugin | undefined;

  constructor(options: Omit<NriPluginOptions, "enforcer">) {
    this.#options = options;
  }

  get running(): GuestSource["running"] {
    return this.#enforcer?.bound()?.guests;
  }

  async start(enforcer: TableEnforcer): Promise<void> {
    this.#enforcer = enforcer;
    this.#plugin = new NriPlugin({ ...this.#options, enforcer });
    const timeout = delay(FIRST_ATTEMPT_MS, undefined, { ref: false });
    await Promise.race([this.#plugin.firstAttempt, timeout]);
  }

  stop(): void {
    this.#plugin?.stop();
  }
}
