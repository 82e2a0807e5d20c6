import type { Clock, Effect, Message, Reducer, StepClock } from "@ringwall/actor";
import {
  AgentRuntime,
  type AgentTransport,
  createBackend,
  FileStore,
  HostClock,
  type HostTime,
  nftChecker,
} from "@ringwall/agent";
import type { Names } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import type { InventoryReport } from "@ringwall/wire";
import type { GuestHostChecks } from "../check/guest-host-checks.ts";
import type { Host, HostProcess } from "../host/host.ts";
import { resume } from "../host/hosts.ts";
import { nowMs } from "../host/now.ts";
import { AgentGuests } from "./agent-guests.ts";

const CALL_MS = 0.2;
const DOWN = "down";

/** Dependencies of a simulated agent. */
export interface AgentDeps {
  readonly names: Names;
  readonly host: Host;
  /** Undefined if the host takes no guests. */
  readonly guestChecks: GuestHostChecks | undefined;
  /** Returns the host's current inventory. */
  readonly inventory: () => InventoryReport;
  /** Returns a tampered copy of an incoming push, or undefined to leave it intact. */
  readonly tampered: (payload: Uint8Array) => Uint8Array | undefined;
  /** Schedules a wake-up of the actor with `tag` after `delayMs`. Returns a cancel function. */
  readonly wake: (delayMs: number, tag: string) => () => void;
  /** Signals that pending promises must run before virtual time advances. */
  readonly goesOn: () => void;
  /** Called when the agent exits on its own. */
  readonly ended: () => void;
}

/**
 * Runs the real agent code as an actor on a simulated disk, kernel and bus. Every wait ends in a
 * separate actor step, so the agent can freeze or crash between any two.
 */
export class AgentActor implements Reducer, HostProcess {
  readonly #deps: AgentDeps;
  readonly #agents: AgentRuntime;
  readonly #calls = new Map<string, () => void>();
  readonly #reconnected: (() => void)[] = [];
  #guests: AgentGuests | undefined;
  #take: ((payload: Uint8Array) => void) | undefined;
  #moment: StepClock | undefined;
  #tags = 0;
  #out: Effect[] = [];
  #isStepping = false;

  constructor(deps: AgentDeps, life: number) {
    this.#deps = deps;
    this.#tags = life * 1e9;
    deps.host.process = this;
    const { names } = deps;
    this.#agents = new AgentRuntime({
      agentVersion: "sim",
      subjects: (workload) => names.agent(AGENT_KEY, workload),
      clock: this.#clock(),
    });
  }

  step(message: Message, moment: StepClock): readonly Effect[] {
    this.#moment = moment;
    this.#isStepping = true;
    resume(this);
    switch (message.kind) {
      case "start":
        this.#boot().catch(() => this.#deps.ended());
        break;
      case "stop":
        void this.#agents.stop().then(() => this.#guests?.stop());
        break;
      case "reconnected":
        for (const call of this.#reconnected) call();
        break;
      case "delivery":
        this.#take?.(this.#deps.tampered(message.payload) ?? message.payload);
        break;
      case "again":
        this.#call(message.tag);
        break;
      default:
        break;
    }
    this.#isStepping = false;
    // Drain promises now. If they ran later, they could act as the host's next process.
    this.goesOn();
    const { host } = this.#deps;
    host.refused = this.#agents.get(host.workload)?.status.refused ?? host.refused;
    const out = this.#out;
    this.#out = [];
    return out;
  }

  wait<T>(work: () => T | Promise<T>, delayMs = CALL_MS + this.#deps.host.callMs): Promise<T> {
    return new Promise((resolve) => {
      this.#after(delayMs, () => {
        this.goesOn();
        resolve(work());
      });
    });
  }

  goesOn(): void {
    resume(this);
    this.#deps.goesOn();
  }

  /** Reports the host's current inventory to the agent. */
  report(): void {
    this.#agents.get(this.#deps.host.workload)?.report(this.#deps.inventory());
  }

  /** Tells the agent that a guest has started or stopped on its host. */
  guestsChanged(): void {
    this.#guests?.synchronize();
  }

  async #boot(): Promise<void> {
    this.#guests = this.#createGuests();
    const { host, inventory } = this.#deps;
    const { workload, directory } = host;
    const nft = `${directory}/nft`;
    const deps = { alwaysAccept: [], checker: nftChecker(nft), nft, cutEstablished: true };
    const time = this.#loadTime();
    const { clock } = time;
    const agent = await this.#agents.add({
      workload,
      time,
      store: new FileStore(workload, directory, host.spare),
      backend: createBackend("nftables", { ...deps, stateDir: directory, logPerSecond: 0, clock }),
      inventory: inventory(),
      ...(this.#guests && { guests: this.#guests.hosted() }),
    });
    this.#agents.open([this.#transport()]);
    this.#guests?.startReporting((guest, report) => agent.reportGuest(guest, report));
  }

  wallMs(): number {
    return this.#clock().wallMs();
  }

  #loadTime(): HostTime {
    const { host } = this.#deps;
    const { unixMs = 0, atMs = 0, isExact = false } = host.time ?? {};
    const known = host.time && { unixMs: unixMs + (isExact ? nowMs() - atMs : 0), isExact };
    const clock = new HostClock(this.#clock(), known);
    const save = () => {
      if (clock.knownMs !== undefined)
        host.time = { unixMs: clock.knownMs, atMs: nowMs(), isExact: true };
    };
    return { clock, save };
  }

  #createGuests(): AgentGuests | undefined {
    const { host, guestChecks: checks } = this.#deps;
    const machine = host.guests;
    if (machine === undefined || checks === undefined) return undefined;
    return new AgentGuests({ host, machine, checks, process: this, clock: this.#clock() });
  }

  #transport(): AgentTransport {
    return {
      publish: (subject, payload) => this.#want({ kind: "publish", subject, payload }),
      flush: () => undefined,
      subscribe: (subject, take) => {
        this.#take = take;
        this.#want({ kind: "listen", listener: DOWN, subject });
        return () => {
          this.#take = undefined;
        };
      },
      onReconnect: (call) => {
        this.#reconnected.push(call);
      },
    };
  }

  /** Returns a clock that advances only at actor steps. */
  #clock(): Clock {
    const moment = () => {
      if (this.#moment === undefined) {
        throw new RangeError("the agent asks for the time before it has begun");
      }
      return this.#moment;
    };
    return {
      wallMs: () => moment().wallMs,
      monotonicMs: () => moment().monotonicMs,
      random: () => moment().random(),
      after: (delayMs, call) => this.#after(delayMs, call),
      soon: (call) => {
        this.#after(0, call);
      },
    };
  }

  #after(delayMs: number, call: () => void): () => void {
    this.#tags += 1;
    const tag = `${this.#tags}`;
    this.#calls.set(tag, call);
    const cancel = this.#deps.wake(delayMs, tag);
    return () => {
      this.#calls.delete(tag);
      cancel();
    };
  }

  #call(tag: string): void {
    const call = this.#calls.get(tag);
    this.#calls.delete(tag);
    call?.();
  }

  /** Queues an effect. Outside a step, schedules an immediate step to emit it. */
  #want(effect: Effect): void {
    if (!this.#isStepping && this.#out.length === 0) this.#deps.wake(0, "");
    this.#out.push(effect);
  }
}
