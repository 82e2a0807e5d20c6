import { AsyncLocalStorage } from "node:async_hooks";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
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
import { planFullLoad, planUpdate } from "@ringwall/nftables";
import { names } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import type { BodyDigest } from "@ringwall/wire";
import type { GuestTable } from "../../../packages/agent/src/guests/guest-backend.ts";
import {
  type CompiledTable,
  compileTable,
} from "../../../packages/agent/src/guests/table/compile-table.ts";
import { Tally } from "./tally.ts";

const NO_LINKS = { uplinks: [], guestBridges: [] };

/** Plans each install as the nftables backend does, and reports its number of transactions. */
class PlanningBackend extends MemoryGuestBackend {
  readonly #planned: (transactions: number) => void;
  #compiled: CompiledTable | undefined;

  constructor(planned: (transactions: number) => void) {
    super();
    this.#planned = planned;
  }

  override install(source: GuestTable): Promise<ReadonlyMap<BodyDigest, string>> {
    const before = this.#compiled;
    const compiled = compileTable(source, NO_LINKS, before);
    if (!compiled.ok) return Promise.resolve(compiled.refused);
    const plan = (before && planUpdate(before, compiled.table)) ?? planFullLoad(compiled.table);
    this.#compiled = compiled.table;
    this.#planned(plan.transactions.length);
    return super.install(source);
  }
}

/**
 * Agents with guests that run in this process, with their real sessions, enforcers and stores. They
 * add their messages, nft transactions and fsyncs to `tally`.
 */
export class CountingHosts implements AsyncDisposable {
  tally = new Tally();
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #running: { readonly agents: AgentRuntime; readonly enforcer: TableEnforcer }[] = [];
  /** The host on whose behalf a file system call is made. */
  readonly #writer = new AsyncLocalStorage<string>();
  readonly #writes = new Set<Promise<unknown>>();
  #restoreSync: (() => void) | undefined;

  /** Each host keeps its state below `directory`. */
  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
  }

  /** Starts a host's agent. */
  async add(id: string, transport: AgentTransport): Promise<void> {
    this.#restoreSync ??= await this.#countSyncs();
    const clock = this.#clock;
    const subjects = (workload: string) => names().agent(AGENT_KEY, workload);
    const agents = new AgentRuntime({ agentVersion: "counts", subjects, clock });
    const backend = new PlanningBackend((transactions) => {
      this.tally.host(id).nftTransactions += transactions;
    });
    const enforcer = new TableEnforcer({ backend, source: "registry" });
    this.#running.push({ agents, enforcer });
    const guests = { enforcer, store: this.#createStore(id) };
    await agents.add({
      workload: id,
      store: new MemoryStore(),
      backend: new MemoryBackend(),
      guests,
    });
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
    this.#restoreSync?.();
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

  /** Wraps `FileHandle.sync`, whose class Node does not export. Returns a function that undoes it. */
  async #countSyncs(): Promise<() => void> {
    await using handle = await open(this.#directory, "r");
    const prototype: FileHandle = Object.getPrototypeOf(handle);
    const { sync } = prototype;
    const count = () => {
      const id = this.#writer.getStore();
      if (id !== undefined) this.tally.host(id).fsyncs += 1;
    };
    prototype.sync = function countedSync() {
      count();
      return sync.call(this);
    };
    return () => {
      prototype.sync = sync;
    };
  }
}
