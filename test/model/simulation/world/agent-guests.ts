import { create } from "@bufbuild/protobuf";
import type { Clock } from "@ringwall/actor";
import {
  GuestFileStore,
  type GuestState,
  type HostedGuests,
  type LocalGuest,
  TableEnforcer,
} from "@ringwall/agent";
import { AgentError } from "@ringwall/basics";
import { type InventoryReport, InventoryReportSchema } from "@ringwall/wire";
import type { GuestBackend } from "../../../../packages/host/guest-tables/src/guest-backend.ts";
import { isEnforcing } from "../../../../packages/host/guest-tables/src/table/compile-table.ts";
import type { GuestHostChecks } from "../check/guest-host-checks.ts";
import type { GuestMachine } from "../host/guest-machine.ts";
import type { Host, HostProcess } from "../host/host.ts";

interface AgentGuestDeps {
  readonly host: Host;
  readonly machine: GuestMachine;
  readonly checks: GuestHostChecks;
  readonly process: HostProcess;
  readonly clock: Clock;
}

type Reporter = (guest: string, report: InventoryReport) => void;

/** The shipped enforcer and store of one agent process, on a simulated kernel and runtime. */
export class AgentGuests {
  readonly #deps: AgentGuestDeps;
  readonly #enforcer: TableEnforcer;
  /** The running guests as the enforcer knows them. */
  #known: readonly LocalGuest[] = [];
  readonly #reported = new Map<string, string>();
  #reporter: Reporter | undefined;

  constructor(deps: AgentGuestDeps) {
    const { machine, clock } = deps;
    const { source, table } = machine;
    const found = table && { isEnforcing: isEnforcing(table) };
    this.#deps = deps;
    this.#enforcer = new TableEnforcer({ backend: this.#backend(), source, found, clock });
    if (source === "local") {
      this.#known = [...machine.running.values()];
      this.#enforcer.replace(this.#known);
    }
  }

  /** Returns the enforcer and the store, wrapped so that the checker sees what they are given. */
  hosted(): HostedGuests {
    const { host, checks } = this.#deps;
    const enforcer = this.#enforcer;
    const store = new GuestFileStore(host.workload, host.directory, host.spare);
    return {
      enforcer: {
        apply: async (list) => {
          // The session passes its whole records, of which the interface shows only a part.
          const state = list as unknown as GuestState;
          checks.offered(state);
          const refused = await enforcer.apply(list);
          if (refused.size === 0) checks.accepted(state);
          return refused;
        },
        isRunning: (workload) => enforcer.isRunning(workload),
        check: (retriesRefused) => enforcer.check(retriesRefused),
        validatorVersion: () => enforcer.validatorVersion(),
        watchTable: (needsCheck) => enforcer.watchTable(needsCheck),
        status: () => enforcer.status(),
        watch: (changed) => enforcer.watch(changed),
      },
      store: {
        load: () => store.load(),
        prepare: (state) => store.prepare(state),
        save: (state) => store.save(state).then(() => checks.saved(state)),
      },
    };
  }

  /** Tells the agent, in a later step, which guests have started or stopped. */
  synchronize(): void {
    const { machine, process } = this.#deps;
    if (machine.source !== "local") return;
    void process.wait(() => {
      // The enforcer may begin an install within each call, so `#known` changes first.
      for (const { key } of this.#known.filter((guest) => !machine.running.has(guest.key))) {
        this.#known = this.#known.filter((guest) => guest.key !== key);
        this.#enforcer.delete(key);
      }
      for (const guest of machine.running.values()) {
        if (!this.#known.includes(guest)) this.#known = [...this.#known, guest];
        this.#enforcer.add(guest);
      }
      this.#report();
    });
  }

  /** Reports the guests' addresses, now and when they change. */
  startReporting(reporter: Reporter): void {
    this.#reporter = reporter;
    this.#report();
  }

  stop(): Promise<void> {
    return this.#enforcer.stop();
  }

  /** Reports every running guest, also pods and guests that have moved, for which it must not count. */
  #report(): void {
    if (this.#reporter === undefined) return;
    const addresses = new Map([...this.#reported.keys()].map((guest) => [guest, [] as string[]]));
    for (const guest of this.#known) addresses.set(guest.workload, [...guest.addresses]);
    for (const [guest, list] of addresses) {
      if (this.#reported.get(guest) === list.join()) continue;
      this.#reported.set(guest, list.join());
      this.#reporter(guest, create(InventoryReportSchema, { addresses: list }));
    }
  }

  #backend(): GuestBackend {
    const { host, machine, checks, process } = this.#deps;
    return {
      install: async (table) => {
        const running = this.#known;
        const refused = await process.wait(() => {
          if (host.kernel.trouble !== undefined) return undefined;
          const bodies = machine.load(table);
          if (bodies.size === 0) checks.loaded(table, running);
          return bodies;
        });
        if (refused !== undefined) return refused;
        throw new AgentError("backend-unavailable", "Cannot allocate memory");
      },
      current: () => Promise.resolve(machine.table && { isEnforcing: isEnforcing(machine.table) }),
      findBypass: () => Promise.resolve(""),
      repairDrift: () => Promise.resolve({ repaired: 0, detail: "" }),
      remove: () => Promise.reject(new RangeError("a running agent removes the guests' table")),
    };
  }
}
