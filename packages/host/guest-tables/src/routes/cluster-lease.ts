import { type DynamicSet, GUEST_TABLE, isJsonObject, type LiveTable } from "@ringwall/nftables";

const NAME = "cluster_lease";
const SET = `${GUEST_TABLE} ${NAME}`;

/** A gateway with short heartbeat intervals must not make the lease flap. */
const MIN_DURATION_MS = 30_000;

/** Holds TCP and UDP for as long as routes may take over ClusterIPs. The kernel ends that by itself. */
export const LEASE_SET: DynamicSet = {
  name: NAME,
  declaration: `set ${NAME} { typeof meta l4proto; flags timeout; }`,
};

/** Matches once the lease has ended. One lookup can miss while the elements are replaced, so there are two. */
export const UNLESS_LEASED: string = `meta l4proto != @${NAME} meta l4proto != @${NAME}`;

/** The command that ends the lease in the kernel. */
export const END_LEASE: string = `flush set ${SET}\n`;

/** The time until which routes may take over ClusterIPs. */
export class ClusterLease {
  #endMs: number | undefined;

  /** Undefined until the first grant, unless an earlier process left a lease. */
  get isValid(): boolean | undefined {
    return this.#endMs === undefined ? undefined : this.#remainingMs > 0;
  }

  /**
   * The commands that give `LEASE_SET` the remaining time; empty if there is none. Old kernels keep an
   * existing element's timeout.
   */
  get script(): string {
    const remainingMs = this.#remainingMs;
    if (remainingMs <= 0) return "";
    const timeout = `timeout ${Math.ceil(remainingMs / 1000)}s`;
    return `${END_LEASE}add element ${SET} { tcp ${timeout}, udp ${timeout} }\n`;
  }

  extend(durationMs: number): void {
    this.#endMs = performance.now() + Math.max(durationMs, MIN_DURATION_MS);
  }

  end(): void {
    this.#endMs = performance.now();
  }

  /** Continues the lease of an earlier process, so that an agent's restart moves no call. */
  inherit(live: LiveTable): void {
    const [element] = live.members.get(NAME) ?? [];
    const seconds =
      isJsonObject(element) && isJsonObject(element.elem) ? element.elem.expires : undefined;
    if (typeof seconds === "number") this.#endMs ??= performance.now() + seconds * 1000;
  }

  get #remainingMs(): number {
    return (this.#endMs ?? 0) - performance.now();
  }
}
