import { type HostInventory, inventoryReport, ServiceChecks } from "@ringwall/agent";
import { MAX_CHECKED_ADDRESSES } from "@ringwall/endpointmeta";
import type { InventoryReport } from "@ringwall/wire";
import { type FindLocalities, GuestLocator, type Placement } from "./guest-locator.ts";

/** A guest that serves. */
interface Server {
  readonly checks: ServiceChecks;
  placement: Placement;
  /** False while the first probes for `placement` run. */
  isChecked: boolean;
}

/** Reports each guest's inventory, and runs the health checks of those that serve. */
export class GuestReporter {
  readonly #report: (guest: string, inventory: InventoryReport) => void;
  readonly #servers = new Map<string, Server>();
  readonly #locator: GuestLocator | undefined;

  constructor(
    report: (guest: string, inventory: InventoryReport) => void,
    findLocalities?: FindLocalities,
  ) {
    this.#report = report;
    this.#locator = findLocalities && new GuestLocator(findLocalities, (each) => this.#take(each));
  }

  /** Takes a guest that has changed. A new check is reported once it has a first result. */
  set(placement: Placement): void {
    if (this.#locator === undefined) this.#take(placement);
    else this.#locator.set(placement);
  }

  /** Checks again which addresses are local. */
  recheck(): void {
    this.#locator?.recheck();
  }

  /** Ends the health checks and searches. */
  stop(): void {
    this.#locator?.stop();
    for (const { checks } of this.#servers.values()) checks.stop();
    this.#servers.clear();
  }

  #take(placement: Placement): void {
    const { workload, addresses, serving, servingAddresses = addresses } = placement;
    if (serving === undefined) {
      this.#servers.get(workload)?.checks.stop();
      this.#servers.delete(workload);
      this.#send(placement);
      return;
    }
    const server: Server = this.#servers.get(workload) ?? {
      checks: new ServiceChecks(() => this.#sendChecked(server), "guest"),
      placement,
      isChecked: false,
    };
    this.#servers.set(workload, Object.assign(server, { placement, isChecked: false }));
    void server.checks.follow({ addresses: servingAddresses, ...serving }).then(() => {
      if (server.placement !== placement) return;
      server.isChecked = true;
      this.#sendChecked(server);
    });
  }

  #sendChecked(server: Server): void {
    const { placement, checks, isChecked } = server;
    if (isChecked && this.#servers.get(placement.workload) === server)
      this.#send(placement, checks);
  }

  #send(placement: Placement, checks?: ServiceChecks): void {
    const { workload, addresses, instance, serving, container } = placement;
    const { localAddresses = [], undecidedAddresses = [], publishedPorts = [] } = placement;
    const check = checks?.results.check ?? withoutJobs(placement);
    this.#report(workload, {
      ...inventoryReport({ addresses, ...serving, ...checks?.results, check }),
      instance,
      ...(container && { container }),
      ...(container &&
        addresses.length === 0 &&
        !placement.isStopped && { runsWithoutAddress: true }),
      localAddresses: [...localAddresses],
      undecidedAddresses: [...undecidedAddresses],
      publishedPorts: [...publishedPorts],
    });
  }
}

/** Keeps routes away from a hook or a job that runs beside the replicas, if no health check does. */
function withoutJobs({ servingAddresses }: Placement): HostInventory["check"] {
  if (servingAddresses === undefined || servingAddresses.length > MAX_CHECKED_ADDRESSES)
    return undefined;
  return { passing: [...servingAddresses], failure: "its container runs a hook or a job" };
}
