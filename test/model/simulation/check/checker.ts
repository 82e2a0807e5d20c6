import { fromBinary } from "@bufbuild/protobuf";
import type { Effect, Message, StoredRecord } from "@ringwall/actor";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import type { StreamName } from "@ringwall/streams";
import type { SimBus } from "@ringwall/testkit";
import { type Inputs, RenderBatchSchema } from "@ringwall/wire";
import type { Host, HostWatcher } from "../host/host.ts";
import { ConfigOracle } from "./config-oracle.ts";
import { DeadlineChecks } from "./deadline-checks.ts";
import { checkExpiry } from "./expiry-checks.ts";
import { GuestChecks } from "./guest-checks.ts";
import { hex, short } from "./hex.ts";
import { HistoryChecks } from "./history-checks.ts";
import { HostChecks } from "./host-checks.ts";
import { inputsText, isBelow } from "./inputs.ts";
import { OpeningChecks } from "./opening-checks.ts";
import { PromiseChecks } from "./promise-checks.ts";
import { RefusalChecks } from "./refusal-checks.ts";
import { RegistryOracle } from "./registry-oracle.ts";
import { RenderOracle } from "./render-oracle.ts";
import { type LogHead, VersionOracle } from "./version-oracle.ts";
import { Violation } from "./violation.ts";
import { WideOracle } from "./wide-oracle.ts";

/** Most subscriptions that may be open on the simulated bus. More indicates a subscription leak. */
const SUBSCRIPTIONS = 1200;

/**
 * Checks the invariants against every stored record, agent message and installed ruleset. Throws a
 * Violation at the first one that breaks.
 */
export class Checker implements HostWatcher {
  readonly config = new ConfigOracle();
  readonly registry: RegistryOracle;
  readonly versions = new VersionOracle();
  readonly renders = new RenderOracle();
  readonly wide = new WideOracle();
  readonly hosts: HostChecks;
  readonly openings: OpeningChecks;
  readonly guests: GuestChecks;
  readonly deadlines = new DeadlineChecks(() => this.#bus);
  readonly refusals = new RefusalChecks();
  readonly #histories: HistoryChecks | undefined;
  readonly #bus: SimBus;
  readonly #agentHead: string;
  readonly #hosts = new Map<string, Host>();
  /** Hosts that have written a policy to disk since the last `settleHosts()`. */
  readonly #wrote = new Set<Host>();
  /** Inputs of the last batch in RENDERED. */
  #batchInputs: Inputs | undefined;
  /** Number of times RENDERED was recreated or rolled back. */
  #renderedLives = 0;
  #rendersChecked = 0;

  constructor(bus: SimBus, hasClockSteps = false) {
    this.#histories = hasClockSteps ? new HistoryChecks() : undefined;
    this.#bus = bus;
    this.#agentHead = `${bus.names.prefix}.agent.`;
    this.registry = new RegistryOracle(bus.names);
    this.hosts = new HostChecks({
      names: bus.names,
      content: () => bus.stream("CONTENT"),
      versions: this.versions,
      deadlines: this.deadlines,
    });
    this.openings = new OpeningChecks({ config: this.config, registry: this.registry });
    const { config, registry, renders, versions, openings, wide } = this;
    this.guests = new GuestChecks({ config, registry, renders, versions, openings, wide });
    bus.onStored((stream, record) => this.#stored(stream, record));
  }

  /** Starts checking a host. */
  watch(host: Host): void {
    this.#hosts.set(host.workload, host);
    if (host.guests !== undefined) this.guests.watch(host.workload, host.guests.source);
  }

  /** Number of version batches compared with a full render. */
  get rendersChecked(): number {
    return this.#rendersChecked;
  }

  /** Creates a checker for the responses that one operator receives. */
  promises(): PromiseChecks {
    const nowMs = () => this.#bus.nowMs;
    return new PromiseChecks({ config: this.config, registry: this.registry, nowMs });
  }

  loaded(host: Host, wasBare: boolean): void {
    this.hosts.loaded(host);
    this.openings.loaded(host, wasBare);
  }

  stored(host: Host): void {
    this.#wrote.add(host);
  }

  rebooted(host: Host): void {
    this.deadlines.rebooted(host);
    this.guests.hosts.get(host.workload)?.rebooted();
  }

  /**
   * Checks newly stored policies. Runs after pending promises have settled, outside the agent's
   * call stack, so that the agent's code cannot catch a Violation.
   */
  settleHosts(): void {
    for (const host of this.#wrote) {
      this.hosts.stored(host);
      this.#histories?.stored(host);
    }
    this.#wrote.clear();
    for (const checks of this.guests.hosts.values()) checks.flush();
  }

  /** Runs a host's time-based checks. Call it after virtual time has advanced. */
  look(host: Host, isAgentThere: boolean, skewMs: number): void {
    this.deadlines.look(host, skewMs);
    this.openings.look(host, isAgentThere, this.#bus.nowMs);
  }

  /** Discards a host's history because the host was restored from an older disk image. */
  forget(host: Host): void {
    this.hosts.forget(host);
    this.#histories?.forget(host);
    this.openings.forget(host);
    this.guests.hosts.get(host.workload)?.forget();
  }

  /** Resets the oracles of streams that were wiped or rolled back. */
  regressed(streams: readonly StreamName[]): void {
    for (const name of streams) {
      const stream = this.#bus.stream(name);
      switch (name) {
        case "CONFIG":
          this.config.regressed(stream.records);
          break;
        case "REGISTRY":
          this.registry.regressed(stream.records, stream.lastSequence, this.#bus.nowMs);
          this.#histories?.regressed(stream.records, stream.lastSequence);
          break;
        case "VERSIONS":
          this.versions.regressed(stream.records);
          break;
        case "RENDERED":
          this.versions.renderedRegressed();
          this.#batchInputs = undefined;
          this.#renderedLives += 1;
          break;
        default:
          break;
      }
    }
  }

  /** Observes a message delivered to a gateway. */
  gatewayTakes(gateway: string, message: Message): void {
    if (message.kind === "delivery" && message.subject.startsWith(this.#agentHead)) {
      const [, , , workload = ""] = message.subject.split(".");
      const host = this.#hosts.get(workload);
      if (host !== undefined) {
        this.refusals.heard(gateway, host, message.payload, message.listener === "orphans");
      }
    }
  }

  /** Observes the effects that a gateway emits. */
  gatewayWants(gateway: string, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "publish" && effect.subject.startsWith(this.#agentHead)) {
        const down = this.refusals.pushed(gateway, effect.payload);
        const [, , , workload = ""] = effect.subject.split(".");
        if (down.workloadId !== workload) {
          throw new Violation("I9", `${gateway} sends ${down.workloadId}'s policy to ${workload}`);
        }
        if (down.body.case === "guests")
          this.guests.pushed(workload, down.session, down.body.value);
        else this.openings.pushed(workload, hex(down.digest), down.inputs);
      }
    }
  }

  /** Observes the effects that a registrar emits. */
  registrarWants(effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "append" && effect.stream === "REGISTRY") this.registry.wanted(effect);
    }
  }

  /** Observes the effects that an agent emits. */
  agentWants(host: Host, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "publish") this.hosts.said(host, effect.payload);
    }
    this.refusals.settle(host);
  }

  /** Checks for a subscription leak. Called after every step of every actor. */
  stepped(): void {
    if (this.#bus.core.size > SUBSCRIPTIONS) {
      throw new Violation("I8", `${this.#bus.core.size} subscriptions are open`);
    }
  }

  #stored(stream: StreamName, record: StoredRecord): void {
    switch (stream) {
      case "BLOBS":
        this.config.takeBlob(record);
        break;
      case "CONTENT":
        this.wide.take(record);
        break;
      case "CONFIG":
        this.config.take(record);
        break;
      case "REGISTRY": {
        const before = new Map(this.registry.current);
        this.registry.take(record);
        this.#histories?.take(record);
        this.guests.registered();
        const tree = this.config.tree(this.config.head);
        if (tree !== undefined) checkExpiry(tree.configuration, before, this.registry.current);
        break;
      }
      case "RENDERED":
        this.#checkBatchOrder(record);
        break;
      case "STATUS":
        this.guests.shown(record);
        break;
      case "VERSIONS":
        if (this.versions.take(record)) this.#checkRender(record);
        break;
      default:
        break;
    }
  }

  /**
   * Checks that batches never go back to older inputs, as they would if a lagging or
   * deposed renderer wrote after a newer one.
   */
  #checkBatchOrder(record: StoredRecord): void {
    const { inputs } = fromBinary(RenderBatchSchema, record.payload);
    const last = this.#batchInputs;
    if (inputs === undefined) return;
    if (last !== undefined && isBelow(inputs, last)) {
      if (this.#renderedLives > 0) {
        // A write meant for an earlier incarnation of the stream can pass the fence by coincidence.
        // Keepers ignore such a batch.
        return;
      }
      const words = `RENDERED ${record.sequence} is of inputs ${inputsText(inputs)}`;
      throw new Violation("I10", `${words}, after ${inputsText(last)}`);
    }
    this.#batchInputs = inputs;
  }

  /** Returns a workload's current head in the version log, with the digest of its whole policy. */
  head(workload: string): LogHead | undefined {
    const { heads, inputs } = this.versions.fold;
    const head = heads.get(workload);
    return head?.digest ? { ...head, digest: this.wide.wholeAt(head.digest, inputs) } : head;
  }

  /** Checks that the heads match a full render of the log's inputs. */
  #checkRender(record: StoredRecord): void {
    const { heads, waiting, inputs } = this.versions.fold;
    if (inputs === undefined) return;
    const tree = this.config.tree(hex(inputs.commitId));
    if (tree === undefined) {
      throw new Violation("I6", `${record.subject} ${record.sequence} names a commit nobody made`);
    }
    this.#rendersChecked += 1;
    const states = this.registry.statesAt(Number(inputs.registryRevision));
    /** The difference from the stream's newest incarnation, which is the likeliest source. */
    let newest = "";
    for (const state of states.toReversed()) {
      const { bodies, unmarked } = this.renders.render(tree, state);
      const early = unmarked.find((workload) => !waiting.has(workload));
      const difference =
        early === undefined
          ? this.differenceFrom(bodies, inputs)
          : `${early} is enforced before its record has the mark`;
      newest ||= difference;
      if (difference === "") {
        this.guests.rendered(new Set(heads.keys()).difference(waiting), state, bodies);
        return;
      }
    }
    const words = `${record.subject} ${record.sequence} (commit ${short(tree.id)}, registry`;
    throw new Violation("I6", `${words} ${inputs.registryRevision}): ${newest}`);
  }

  /**
   * Describes the first difference between a full render and the heads with the wide sets of `inputs`, or
   * returns "". Workloads that wait don't count.
   */
  differenceFrom(bodies: ReadonlyMap<string, string | undefined>, inputs: Inputs): string {
    const { fold } = this.versions;
    for (const [workload, { digest }] of fold.heads) {
      if (digest === "" || workload === WIDE_SETS_ID || fold.waiting.has(workload)) continue;
      const [whole, wanted] = [this.wide.wholeAt(digest, inputs), bodies.get(workload)];
      if (wanted !== whole) {
        return `${workload} has ${short(whole)}, a full render gives ${short(wanted ?? "")}`;
      }
    }
    for (const [workload, digest] of bodies) {
      const head = fold.heads.get(workload)?.digest ?? "";
      if (head === "" && digest !== undefined && !fold.waiting.has(workload)) {
        return `${workload} has no body, a full render gives ${short(digest)}`;
      }
    }
    return "";
  }
}
