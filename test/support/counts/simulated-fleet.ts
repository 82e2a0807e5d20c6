import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Clock } from "@ringwall/actor";
import { PolicyModel } from "@ringwall/kubernetes/policies";
import {
  CLUSTER_FORMAT,
  type ClusterServiceSpec,
  type RouteSpec,
  routePages,
  storedRuleset,
  storedServices,
} from "@ringwall/policy";
import { HEADER, partitionOf, type StreamName } from "@ringwall/streams";
import { AGENT_KEY, SimBus } from "@ringwall/testkit";
import {
  AdmitWorkloadRequestSchema,
  ClusterPolicyIndexSchema,
  ReportWorkloadRequestSchema,
  ReportWorkloadResponseSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { Operator } from "../../model/simulation/world/operator.ts";
import { createService, SERVICES } from "../../model/simulation/world/services.ts";
import type { Document, Reported } from "../plane/operator.ts";
import type { CountedFleet } from "./count-changes.ts";
import type { CountedEstate, FleetOperator } from "./counted-estate.ts";
import { CountingHosts } from "./counting-host.ts";
import type { Tally } from "./tally.ts";

/** Times are virtual. */
const POLL_INTERVAL_MS = 20;
const RESTART_MS = 100;
const DEADLINE_MS = 120_000;

/** Starts a fleet in virtual time. */
export function simulateFleet(directory: string, estate: CountedEstate): Promise<CountedFleet> {
  return Promise.resolve(new SimulatedFleet(directory, estate));
}

/**
 * The production reducers on a simulated bus. Virtual time stands still while an agent works, so the
 * counts do not depend on the machine.
 */
export class SimulatedFleet implements CountedFleet {
  readonly hosts: CountingHosts;
  readonly operator: FleetOperator = {
    commit: (documents) => this.#commit(documents),
    report: (workload) => this.#report([workload]),
    reportAll: (workloads) => this.#report(workloads),
  };
  readonly bus = new SimBus({ seed: 1 });
  #records: { readonly stream: StreamName; readonly payload: Uint8Array }[] = [];
  /** True if an agent was called, so that its promises must run before time advances. */
  #isAgentBusy = false;
  readonly #hasNodes: boolean;

  constructor(directory: string, estate: Partial<CountedEstate> = {}) {
    const { cluster, services = [], routes = [], hasNodes = false } = estate;
    if (cluster !== undefined) this.#storePolicies(cluster, services, routes);
    this.#hasNodes = hasNodes;
    const bus = this.bus;
    for (const service of SERVICES) {
      bus.spawn(service, {
        create: () => createService(service, service, bus.names, { hurried: false }),
      });
    }
    bus.onStored((stream, { payload }) => this.#records.push({ stream, payload }));
    const clock: Clock = {
      wallMs: () => bus.wallMs,
      monotonicMs: () => bus.nowMs,
      random: () => bus.random(),
      after: (delayMs, call) => bus.after(delayMs, () => this.#callAgent(call)),
      soon: (call) => void clock.after(0, call),
    };
    this.hosts = new CountingHosts(directory, clock);
  }

  connect(host: string): Promise<void> {
    const bus = this.bus;
    return this.hosts.add(host, {
      publish: (subject, payload) => bus.publish(subject, payload),
      flush: () => undefined,
      subscribe: (subject, take) =>
        bus.subscribe(subject, ({ payload }) => this.#callAgent(() => take(payload))),
      onReconnect: () => undefined,
    });
  }

  /** Kills the services, restarts the server, and starts them again. The agents keep running. */
  restart(): void {
    const services = [...this.bus.actors.values()];
    for (const service of services) service.crash();
    this.bus.restartServer();
    for (const service of services) this.bus.after(RESTART_MS, () => service.start());
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    const untilMs = this.bus.nowMs + DEADLINE_MS;
    while (!holds()) {
      if (this.bus.nowMs > untilMs) throw new Error(`timed out waiting for ${what}`);
      await this.run(POLL_INTERVAL_MS);
    }
  }

  async run(forMs: number): Promise<void> {
    const untilMs = this.bus.nowMs + forMs;
    do {
      await this.hosts.idle();
      this.#isAgentBusy = false;
    } while (!this.bus.runTo(untilMs, () => this.#isAgentBusy));
  }

  addRecords(tally: Tally): Promise<void> {
    for (const { stream, payload } of this.#records) {
      tally.addRecord(stream, payload.length);
      if (stream === "VERSIONS") tally.addVersions(payload);
    }
    this.#records = [];
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.hosts[Symbol.asyncDispose]();
  }

  /** Translates and stores a cluster's policies as the registrar does, before any service reads. */
  #storePolicies(
    objects: readonly object[],
    services: readonly ClusterServiceSpec[],
    routes: readonly RouteSpec[],
  ): void {
    const { names, wallMs } = this.bus;
    const append = (subject: string, type: string, payload: Uint8Array) =>
      this.bus.stream("REGISTRY").append(subject, payload, { [HEADER.type]: type }, wallMs);
    const model = new PolicyModel();
    for (const object of objects) model.put(object);
    const stored = model.translate([]).rulesets.map(storedRuleset);
    const page = storedServices(services);
    const pages = routePages(routes);
    for (const { digest, text } of [...stored, page, ...pages]) {
      append(names.clusterRuleset(digest), "ClusterRuleset", Buffer.from(text));
    }
    const rulesets = stored.map(({ digest }) => digest);
    const index = create(ClusterPolicyIndexSchema, {
      format: CLUSTER_FORMAT,
      rulesets,
      servicePages: { digests: [page.digest] },
      ...(pages.length > 0 && { followedRoutes: { digests: pages.map(({ digest }) => digest) } }),
    });
    append(names.clusterIndex, "ClusterPolicyIndex", toBinary(ClusterPolicyIndexSchema, index));
  }

  #callAgent(call: () => void): void {
    this.#isAgentBusy = true;
    call();
  }

  async #commit(documents: readonly Document[]): Promise<void> {
    let isCommitted = false;
    const ignore = () => undefined;
    const operator = new Operator(this.bus.names, {
      asked: ignore,
      declared: ignore,
      deregistered: ignore,
      weakens: () => [],
      committed: () => {
        isCommitted = true;
      },
      rejected: ignore,
    });
    operator.wish({ kind: "files", files: documents.map((each) => ({ layer: "core", ...each })) });
    this.bus.spawn("operator", { create: () => operator });
    await this.until("the answer to a commit", () => operator.idle);
    this.bus.remove("operator");
    if (!isCommitted) throw new Error("a commit was refused");
  }

  async #report(workloads: readonly Reported[]): Promise<void> {
    const bus = this.bus;
    const services = [...bus.actors.values()];
    await this.until("the services", () => services.every(({ readiness }) => readiness.ready));
    const answers = workloads.map(({ id, labels, addresses, host, serves }) => {
      if (this.#hasNodes && host === undefined) {
        const admission = create(AdmitWorkloadRequestSchema, { id, node: true, keys: [AGENT_KEY] });
        const subject = bus.names.api("workload.admit", partitionOf(id));
        return bus.request(subject, toBinary(AdmitWorkloadRequestSchema, admission));
      }
      const request = create(ReportWorkloadRequestSchema, {
        id,
        source: WorkloadSource.INVENTORY,
        labels,
        addresses: [...addresses],
        ...serves,
        ...(host === undefined ? { keys: [AGENT_KEY] } : { host }),
      });
      const subject = bus.names.api("workload.report", partitionOf(id));
      return bus.request(subject, toBinary(ReportWorkloadRequestSchema, request));
    });
    await this.until("the registrar", () => answers.every((each) => each.payload ?? each.failed));
    for (const { payload, failed } of answers) {
      const error = payload && fromBinary(ReportWorkloadResponseSchema, payload).error;
      if (failed || error) throw new Error(`a report failed: ${failed ?? error?.message}`);
    }
  }
}
