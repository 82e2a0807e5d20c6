import { type FSWatcher, watch } from "node:fs";
import {
  answerDrain,
  type DrainRequest,
  type DrainState,
  describeServices,
  type HostInventory,
  isDrainRequestFile,
  readDrainState,
  readPendingDrains,
  ServedServicesFile,
  ServiceChecks,
} from "@ringwall/agent";
import { type Annotations, EndpointError, readRow } from "@ringwall/endpointmeta";

const CONFIRMATION_POLL_MS = 100;

interface EndpointMonitorDeps {
  readonly stateDir: string;
  /** Called when `read` may have a new result. */
  readonly changed: () => void;
  /** Returns the id that the gateway has last confirmed. */
  readonly confirmedId: () => number | undefined;
  readonly warn: (reason: string) => void;
}

/** The fields that complete an inventory. */
type EndpointFields = Pick<
  HostInventory,
  "draining" | "drainedServices" | "check" | "serviceChecks" | "confirmId" | "confirmServices"
>;

/** Follows which services of one workload should get calls: their health checks, and `ringwall agent drain`. */
export class EndpointMonitor {
  readonly #deps: EndpointMonitorDeps;
  readonly #checks: ServiceChecks;
  readonly #servedFile: ServedServicesFile;
  #watcher: FSWatcher | undefined;
  #poll: NodeJS.Timeout | undefined;
  #drain: DrainState = { isDraining: false, services: [] };
  /** The last answered id for each service and for the host. Also holds if the answer could not be written. */
  readonly #answered = new Map<DrainRequest["service"], number>();

  constructor(deps: EndpointMonitorDeps) {
    this.#deps = deps;
    this.#checks = new ServiceChecks(deps.changed);
    this.#servedFile = new ServedServicesFile(deps.stateDir);
  }

  /** Returns the fields that complete an inventory. Calls must not overlap. */
  async read(own: HostInventory): Promise<EndpointFields> {
    const { stateDir, warn } = this.#deps;
    const { services = [] } = own;
    await this.#servedFile.update(services).catch((error) => warn(String(error)));
    this.#watch();
    const pending = await readPendingDrains(stateDir);
    const drain = await readDrainState(stateDir);
    // Results from before the end of the maintenance say nothing about the service.
    for (const service of services)
      if (isDrained(this.#drain, service) && !isDrained(drain, service))
        this.#checks.restart(service);
    this.#drain = drain;
    await this.#checks.follow(own);
    // A report carries one id, so requests are confirmed in turn. One that is refused must not hold up later ones.
    const request = pending.findLast(
      (each) => this.#answered.get(each.service) !== each.id && this.#isSettled(each, own),
    );
    this.#awaitConfirmation(request, own);
    const concerned = request ? [...portsByService(request, own).keys()] : [];
    return {
      draining: drain.isDraining || own.draining === true,
      drainedServices: drain.services,
      ...this.#checks.results,
      confirmId: request?.id,
      confirmServices: concerned.filter((service) => !isDrained(drain, service)),
    };
  }

  stop(): void {
    this.#checks.stop();
    this.#watcher?.close();
    clearInterval(this.#poll);
  }

  /** A service that is not drained is back only once it has an endpoint and passes its check. */
  #isSettled(request: DrainRequest, own: HostInventory): boolean {
    return [...portsByService(request, own)].every(
      ([service, ports]) =>
        isDrained(this.#drain, service) || (ports !== undefined && this.#checks.isPassing(service)),
    );
  }

  /** Without events, as before the directory exists, the periodic reading finds a request. */
  #watch(): void {
    const { stateDir, changed } = this.#deps;
    try {
      this.#watcher ??= watch(stateDir, { persistent: false }, (_, name) => {
        if (isDrainRequestFile(name ?? "")) changed();
      }).on("error", () => undefined);
    } catch {
      // The next reading tries again.
    }
  }

  #awaitConfirmation(request: DrainRequest | undefined, own: HostInventory): void {
    const { stateDir, confirmedId, changed, warn } = this.#deps;
    clearInterval(this.#poll);
    if (request === undefined) return;
    this.#poll = setInterval(() => {
      if (confirmedId() !== request.id) return;
      clearInterval(this.#poll);
      this.#answered.set(request.service, request.id);
      const ports = [...portsByService(request, own).values()].flatMap((each) => each ?? []);
      answerDrain(stateDir, request, [...new Set(ports)]).then(changed, (error) =>
        warn(String(error)),
      );
    }, CONFIRMATION_POLL_MS).unref();
  }
}

function isDrained({ isDraining, services }: DrainState, service: string): boolean {
  return isDraining || services.includes(service);
}

/** Returns the ports of each service that a request concerns, or undefined for one that has no endpoint. */
function portsByService(
  request: DrainRequest,
  own: HostInventory,
): Map<string, readonly number[] | undefined> {
  const concerned = request.service === undefined ? (own.services ?? []) : [request.service];
  const usable = new Map(
    describeServices(own).flatMap((each) =>
      each.problem ? [] : [[each.service, each.annotations]],
    ),
  );
  return new Map(
    concerned.map((key) => [key, usable.has(key) ? servedPorts(key, usable.get(key)) : undefined]),
  );
}

function servedPorts(service: string, annotations: Annotations): number[] | undefined {
  try {
    const { ports, servicePorts = [] } = readRow(service, annotations);
    return [...ports, ...servicePorts.map(({ port }) => port)];
  } catch (error) {
    if (error instanceof EndpointError) return undefined;
    throw error;
  }
}
