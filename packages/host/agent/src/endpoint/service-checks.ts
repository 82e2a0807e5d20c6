import { CHECK_ANNOTATION, MAX_CHECKED_SERVICES, usableAddresses } from "@ringwall/endpointmeta";
import { readBridgeAddresses } from "@ringwall/wire";
import type { CheckOutcome, HostInventory } from "../inventory.ts";
import { describeServices } from "./description.ts";
import { HealthChecker } from "./health-checker.ts";

/** The key of the one check that all services share, if they share their annotations. */
const SHARED = Symbol("shared");

type CheckKey = string | typeof SHARED;

const TOO_MANY: CheckOutcome = {
  passing: [],
  failure: `over ${MAX_CHECKED_SERVICES} services have a check`,
};

/** Runs the health checks of one workload's services. Each check has its own state. */
export class ServiceChecks {
  readonly #changed: () => void;
  readonly #subject: "host" | "guest";
  readonly #checkers = new Map<CheckKey, HealthChecker>();
  /** Every check that the annotations ask for, also those beyond the limit. */
  #wanted: ReadonlyMap<CheckKey, HostInventory["annotations"]> = new Map();

  /** `changed` is called when `results` has changed. */
  constructor(changed: () => void, subject: "host" | "guest" = "host") {
    this.#changed = changed;
    this.#subject = subject;
  }

  get results(): Pick<HostInventory, "check" | "serviceChecks"> {
    return {
      check: this.#checkers.get(SHARED)?.result,
      serviceChecks: [...this.#wanted.keys()].flatMap((key) =>
        key === SHARED ? [] : [[key, this.#checkers.get(key)?.result ?? TOO_MANY] as const],
      ),
    };
  }

  /** True if a service has no check, or passes it at some address. */
  isPassing(service: string): boolean {
    const key = this.#keyOf(service);
    return !this.#wanted.has(key) || Boolean(this.#checkers.get(key)?.result?.passing.length);
  }

  /** Takes the workload's current services and addresses. Waits for the first probes of new checks. */
  async follow(inventory: HostInventory): Promise<void> {
    const isShared = inventory.serviceAnnotations === undefined;
    this.#wanted = new Map(
      describeServices(inventory)
        .filter(({ annotations }) => annotations[CHECK_ANNOTATION] !== undefined)
        .map(({ service, annotations }) => [isShared ? SHARED : service, annotations]),
    );
    for (const [key, checker] of this.#checkers) {
      if (this.#wanted.has(key)) continue;
      checker.stop();
      this.#checkers.delete(key);
    }
    // A running check keeps its place, so a new service never takes another out.
    for (const key of this.#wanted.keys()) {
      if (!this.#checkers.has(key) && this.#checkers.size < MAX_CHECKED_SERVICES)
        this.#checkers.set(key, new HealthChecker(this.#changed, this.#subject));
    }
    if (this.#checkers.size === 0) return;
    const bridges = readBridgeAddresses(inventory.attributes ?? {});
    const all = usableAddresses(inventory.addresses ?? []).filter((one) => !bridges.includes(one));
    await Promise.all(
      [...this.#checkers].map(([key, checker]) => checker.follow(this.#wanted.get(key), all)),
    );
  }

  /** Forgets the results of one service's check. The next `follow` starts it afresh. */
  restart(service: string): void {
    this.#checkers.get(this.#keyOf(service))?.restart();
  }

  /** Ends all checks. */
  stop(): void {
    for (const checker of this.#checkers.values()) checker.stop();
  }

  #keyOf(service: string): CheckKey {
    return this.#wanted.has(SHARED) ? SHARED : service;
  }
}
