import { isDeepStrictEqual } from "node:util";
import type { ContainerPlan, TableEnforcer } from "@ringwall/agent";
import type { Placement } from "./guest-locator.ts";

const REPORTED_FIELDS = [
  "addresses",
  "instance",
  "serving",
  "servingAddresses",
  "container",
  "localAddresses",
  "publishedPorts",
  "isStopped",
] as const;

/** Decides which guests have changed, and so must be reported. */
export class PlacementReports {
  readonly #enforcer: TableEnforcer;
  readonly #report: (placement: Placement) => void;
  #reported: ReadonlyMap<string, Placement> = new Map();
  /** The lists that `#reported` follows from. A change of rules alone keeps both. */
  #lists: readonly [readonly Placement[], readonly string[]] | undefined;
  /** The registered container guests that run without an address, as on the host's network. */
  #withoutAddress: ReadonlySet<string> = new Set();

  constructor(enforcer: TableEnforcer, report: (placement: Placement) => void) {
    this.#enforcer = enforcer;
    this.#report = report;
  }

  follow(running: readonly Placement[], plan: ContainerPlan | undefined): void {
    this.#reportChanged(running, plan);
    this.#reportDeregistered(plan);
  }

  /**
   * A guest that the source lacks has no address. It may have stopped while the agent was down,
   * and its peers must stop allowing an address that another guest may now have.
   */
  #reportChanged(running: readonly Placement[], plan: ContainerPlan | undefined): void {
    const { unbound } = this.#enforcer.status();
    if (this.#lists?.[0] === running && this.#lists[1] === unbound) return;
    this.#lists = [running, unbound];
    const before = this.#reported;
    const stopped = (workload: string): Placement => {
      const container = plan?.names.get(workload);
      const instance = before.get(workload)?.instance ?? "";
      return {
        workload,
        addresses: [],
        instance,
        ...(container && { container, isStopped: true }),
      };
    };
    const next = new Map<string, Placement>(running.map((each) => [each.workload, each]));
    for (const guest of unbound) next.set(guest, next.get(guest) ?? stopped(guest));
    this.#reported = next;
    for (const guest of new Set([...before.keys(), ...next.keys()])) {
      const placement = next.get(guest) ?? stopped(guest);
      const last = before.get(guest);
      const isSame = (field: keyof Placement) => isDeepStrictEqual(placement[field], last?.[field]);
      if (!last || !REPORTED_FIELDS.every(isSame)) this.#report(placement);
    }
  }

  /** The session takes a guest without an address for stopped, and would not register it again. */
  #reportDeregistered(plan: ContainerPlan | undefined): void {
    const held = this.#enforcer.installed?.inputs.list.guests;
    const before = this.#withoutAddress;
    const registered = new Set<string>();
    for (const guest of plan?.guests ?? []) {
      if (guest.addresses.length > 0) continue;
      const record = held?.get(guest.workload);
      if (record !== undefined && !record.isDeparted) registered.add(guest.workload);
      else if (before.has(guest.workload)) this.#report(guest);
    }
    this.#withoutAddress = registered;
  }
}
