import { AsyncLocalStorage } from "node:async_hooks";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import type { Clock } from "@ringwall/actor";
import {
  AgentRuntime,
  type AgentTransport,
  GuestFileStore,
  type GuestStore,
  MemoryGuestBackend,
  TableEnforcer,
} from "@ringwall/agent";
import { MemoryBackend, MemoryStore } from "@ringwall/agent/testing";
import { planFullLoad } from "@ringwall/nftables";
import { names } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import { type BodyDigest, InventoryReportSchema } from "@ringwall/wire";
import type { GuestTable } from "../../../packages/host/guest-tables/src/guest-backend.ts";
import type { CompiledTable } from "../../../packages/host/guest-tables/src/table/compile-table.ts";
import { planTable } from "../../../packages/host/guest-tables/src/table/plan-table.ts";
import { type HostCounts, Tally } from "./tally.ts";

const NO_LINKS = { uplinks: [], guestBridges: [] };

/** Plans each install as the nftables backend does, and counts its compilation and transactions. */
class PlanningBackend extends MemoryGuestBackend {
  readonly #counts: () => HostCounts;
  #compiled: CompiledTable | undefined;

  constructor(counts: () => HostCounts) {
    super();
    this.#counts = counts;
  }

  override install(source: GuestTable): Promise<ReadonlyMap<BodyDigest, string>> {
    const plan = planTable(source, NO_LINKS, this.#compiled);
    if (!plan.ok) return Promise.resolve(plan.refused);
    this.#compiled = plan.table;
    const counts = this.#counts();
    counts.nftTransactions += (plan.update ?? planFullLoad(plan.table)).transactions.length;
    if (plan.isCompiled) counts.tablesCompiled += 1;
    return super.install(source);
  }
}

/**
 * Agents with guests that run in this process, with their real sessions, enforcers and stores. They
 * add their messages, table updates and disk writes to `tally`.
 */
export class CountingHosts implements AsyncDisposable {
  tally = new Tally();
  /** The backends of the hosts' own policies. */
  readonly backends = new Map<string, MemoryBackend>();
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #running: { readonly agents: AgentRuntime; readonly enforcer: TableEnforcer }[] = [];
  /** The host on whose behalf a file system call is made. */
  readonly #writer = new AsyncLocalStorage<string>();
  readonly #writes = new Set<Promise<unknown>>();
  #stopCounting: (() => void) | undefined;

  /** Each host keeps its state below `directory`. */
  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
  }

  /** Starts a host's agent. Its report tells the control plane what it takes. */
  async add(id: string, transport: AgentTransport): Promise<void> {
    this.#stopCounting ??= await this.#countWrites();
    const clock = this.#clock;
    const subjects = (workload: string) => names().agent(AGENT_KEY, workload);
    const agents = new AgentRuntime({ agentVersion: "counts", subjects, clock });
    const backend = new PlanningBackend(() => this.tally.host(id));
    const enforcer = new TableEnforcer({ backend, source: "registry" });
    this.#running.push({ agents, enforcer });
    const guests = { enforcer, store: this.#createStore(id) };
    const own = new MemoryBackend();
    this.backends.set(id, own);
    const agent = await agents.add({
      workload: id,
      store: new MemoryStore(),
      backend: own,
      guests,
    });
    agent.report(create(InventoryReportSchema));
    agents.open([this.#countMessages(id, transport)]);
  }

  /** Resolves once no agent has work left that does not wait for a timer or a message. */
  async idle(): Promise<void> {
    do {
      await Promise.allSettled(this.#writes);
      await new Promise((resolve) => setImmediate(resolve));
    } while (this.#writes.size > 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { agents, enforcer } of this.#running) {
      await agents.stop();
      await enforcer.stop();
    }
    this.#stopCounting?.();
  }

  #countMessages(id: string, transport: AgentTransport): AgentTransport {
    return {
      ...transport,
      publish: (subject, payload, trace, failed) => {
        this.tally.addUp(id, payload);
        transport.publish(subject, payload, trace, failed);
      },
      subscribe: (subject, take) =>
        transport.subscribe(subject, (payload, trace) => {
          this.tally.addDown(id, payload);
          take(payload, trace);
        }),
    };
  }

  #createStore(id: string): GuestStore {
    const store = new GuestFileStore(id, join(this.#directory, id));
    const track = (write: () => Promise<void>) => {
      const done = this.#writer.run(id, write).finally(() => this.#writes.delete(done));
      this.#writes.add(done);
      return done;
    };
    return {
      load: () => store.load(),
      prepare: (state) => track(() => store.prepare(state)),
      save: (state) => track(() => store.save(state)),
    };
  }

  /** Wraps methods of `FileHandle`, whose class Node does not export. Returns a function that undoes it. */
  async #countWrites(): Promise<() => void> {
    await using handle = await open(this.#directory, "r");
    const prototype: FileHandle = Object.getPrototypeOf(handle);
    const { sync, datasync, write, writeFile } = prototype;
    const wrap = (method: (...args: never) => unknown, field: "fsyncs" | "bytesWritten") =>
      new Proxy(method, {
        apply: (target, file, args) => {
          const id = this.#writer.getStore();
          const amount = field === "fsyncs" ? 1 : Buffer.byteLength(args[0]);
          if (id !== undefined) this.tally.host(id)[field] += amount;
          return Reflect.apply(target, file, args);
        },
      });
    Object.assign(prototype, {
      sync: wrap(sync, "fsyncs"),
      datasync: wrap(datasync, "fsyncs"),
      write: wrap(write, "bytesWritten"),
      writeFile: wrap(writeFile, "bytesWritten"),
    });
    return () => Object.assign(prototype, { sync, datasync, write, writeFile });
  }
}
