import type { WorkloadSpec } from "@ringwall/policy";

/** Tracks the hosts whose agents take wide sets, and so the guests whose bodies may name them. */
export class WideHosts {
  readonly #options: { readonly wideGuests: number };
  readonly #hosts = new Set<string>();
  #toggled: string[] = [];

  constructor(options: { readonly wideGuests: number }) {
    this.#options = options;
  }

  /** Takes any workload that has changed or was removed. */
  define(id: string, spec: WorkloadSpec | undefined): void {
    const takes = spec?.takesWideSets === true && Number.isFinite(this.#options.wideGuests);
    if (takes === this.#hosts.has(id)) return;
    if (takes) this.#hosts.add(id);
    else this.#hosts.delete(id);
    this.#toggled.push(id);
  }

  /** Returns the hosts that have started or stopped taking wide sets since the last call. */
  takeToggled(): readonly string[] {
    const toggled = this.#toggled;
    this.#toggled = [];
    return toggled;
  }

  /** A container guest names none, because the gateway orders its versions with its host's addresses. */
  serves({ host, container }: WorkloadSpec): boolean {
    return host !== undefined && container === undefined && this.#hosts.has(host);
  }
}
