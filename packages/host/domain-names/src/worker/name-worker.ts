import { setImmediate as nextTurn } from "node:timers/promises";
import { netnsOf } from "@ringwall/netlink";
import type { SeenPacket } from "@ringwall/nftables/queue";
import type { Answer } from "../answers/answer.ts";
import { Exchanges } from "../answers/exchanges.ts";
import { readAddress } from "../answers/ip-packet.ts";
import { NameMemory } from "../answers/name-memory.ts";
import { Renewals } from "../answers/renewals.ts";
import type { LearnedAddress, NameCounts, UsedName } from "../contract.ts";
import { type Channel, LOG_PREFIXES } from "../kernel/commands.ts";
import type { KernelElement } from "../kernel/elements.ts";
import { CommandSender } from "./command-sender.ts";
import { LookUps } from "./look-ups.ts";
import { PacketQueue } from "./packet-queue.ts";
import { SelfTest } from "./self-test.ts";
import { SetWriter } from "./set-writer.ts";

const EXPIRY_INTERVAL_MS = 1000;

export interface WorkerOptions {
  readonly nft: readonly string[];
  readonly graceMs: number;
}

/** Learns from DNS packets in the worker thread. The main thread calls the public methods. */
export class NameWorker {
  readonly #nft: readonly string[];
  readonly #onQueueLost: () => void;
  readonly #exchanges = new Exchanges();
  readonly #commands = new CommandSender();
  readonly #selfTest = new SelfTest(this.#commands);
  readonly #lookUps = new LookUps();
  readonly #renewals = new Renewals({
    watch: (address) => this.#commands.send("watch", address),
    unwatch: (address) => this.#commands.send("unwatch", address),
  });
  readonly #memory: NameMemory;
  readonly #sets: SetWriter;
  #queue: PacketQueue | undefined;
  #clients: ReadonlySet<string> = new Set();
  #isHolding = false;

  constructor({ nft, graceMs }: WorkerOptions, onQueueLost: () => void) {
    this.#nft = nft;
    this.#onQueueLost = onQueueLost;
    this.#memory = new NameMemory(graceMs, this.#renewals);
    this.#sets = new SetWriter(this.#memory, this.#commands);
    setInterval(() => this.#expire(), EXPIRY_INTERVAL_MS);
  }

  async open(): Promise<Channel> {
    await this.close();
    await this.#commands.connect();
    const queue = await PacketQueue.open(netnsOf(this.#nft), {
      packet: (packet) => this.#read(packet),
      heartbeat: () => {
        if (this.#isHolding) this.#commands.send("hold");
      },
    });
    this.#queue = queue;
    void queue.ended.then(() => {
      if (this.#queue !== queue) return;
      this.#queue = undefined;
      this.#onQueueLost();
    });
    return {
      queue: queue.number,
      logGroup: queue.number,
      secret: this.#commands.secret.toString("hex"),
    };
  }

  appendQueueTarget(table: string, chain: string): Promise<void> {
    return this.#openQueue().appendTarget(table, chain);
  }

  /** Tests the path, and writes the clients again. */
  async verify(): Promise<void> {
    if (await this.#commands.connect()) await this.rewrite();
    await this.#selfTest.run(this.#openQueue());
    for (const client of this.#clients) this.#commands.send("addClient", client);
  }

  /** Answers that are not held are still learned, but a client's first packet may be too early. */
  async setHolding(isHolding: boolean): Promise<void> {
    if (isHolding === this.#isHolding) return;
    this.#isHolding = isHolding;
    this.#commands.send(isHolding ? "hold" : "stopHolding");
    if (!isHolding) await this.#queue?.drain();
  }

  setDemand(patterns: ReadonlySet<string>, clients: ReadonlySet<string>): void {
    this.#sets.setPatterns([...patterns], performance.now());
    this.#lookUps.keepOnly((name) => this.#memory.allows(name));
    for (const client of this.#clients)
      if (!clients.has(client)) this.#commands.send("removeClient", client);
    for (const client of clients)
      if (!this.#clients.has(client)) this.#commands.send("addClient", client);
    this.#clients = clients;
  }

  async adopt(found: ReadonlyMap<string, readonly KernelElement[]>): Promise<void> {
    for (const [pattern, elements] of found) {
      this.#sets.adopt(pattern, elements, performance.now());
      await nextTurn();
    }
  }

  /** Takes over those of an earlier worker's names that a rule allows. */
  inherit(names: readonly UsedName[]): void {
    const now = performance.now();
    for (const used of names) if (this.#memory.allows(used.name)) this.#renewals.inherit(used, now);
  }

  usedNames(): UsedName[] {
    return this.#renewals.used();
  }

  /** Default: all patterns, and the DNS table's own addresses. */
  rewrite(patterns?: readonly string[]): Promise<void> {
    if (patterns === undefined) this.#renewals.rewatch();
    return this.#sets.rewrite(patterns);
  }

  removeUnknown(listed: ReadonlyMap<string, readonly string[]>): void {
    for (const [pattern, addresses] of listed)
      this.#sets.removeUnknown(pattern, addresses, performance.now());
  }

  /** Later look-ups use these resolvers too. */
  lookUp(names: readonly string[], resolvers: readonly string[]): void {
    this.#lookUps.setResolvers(resolvers);
    this.#lookUps.add(names.map((name) => ({ name })));
  }

  elementsOf(patterns: readonly string[]): Map<string, string[]> {
    const now = performance.now();
    return new Map(patterns.map((pattern) => [pattern, this.#sets.elementsOf(pattern, now)]));
  }

  namesOf(addresses: readonly string[]): Map<string, string[]> {
    const entries = addresses.map((address) => [address, this.#memory.namesOf(address)] as const);
    return new Map(entries.filter(([, names]) => names.length > 0));
  }

  list(): LearnedAddress[] {
    return this.#memory.list(performance.now());
  }

  counts(): NameCounts {
    return { ...this.#exchanges.counts, ...this.#memory.counts };
  }

  /** Learns from the held answers, releases them, and gives up the queue. */
  async close(): Promise<void> {
    await this.setHolding(false);
    const queue = this.#queue;
    this.#queue = undefined;
    await queue?.close();
  }

  #openQueue(): PacketQueue {
    if (this.#queue === undefined) throw new Error("the netlink relay has ended");
    return this.#queue;
  }

  /** Returns the packet to release in place of a held one, if any. */
  #read(packet: SeenPacket): Buffer | undefined {
    if (this.#selfTest.take(packet)) return undefined;
    const { bytes } = packet;
    const now = performance.now();
    if (packet.kind === "held" || packet.prefix === LOG_PREFIXES.answer) {
      const reset = this.#exchanges.resetFor(bytes, now);
      if (reset !== undefined) return reset;
      for (const answer of this.#exchanges.answer(bytes, now))
        this.#learn(answer, readAddress(bytes, "source"), now);
    } else if (packet.prefix === LOG_PREFIXES.query) {
      this.#exchanges.query(bytes, now);
    } else if (packet.prefix === LOG_PREFIXES.call) {
      this.#lookUps.add(this.#renewals.called(readAddress(bytes, "destination"), now));
    }
    return undefined;
  }

  #learn(answer: Answer, resolver: string, now: number): void {
    const { targets = [] } = answer;
    for (const each of [answer, ...targets])
      this.#sets.apply(this.#memory.learn(each, now, resolver), now);
    const unresolved = targets.filter(
      ({ name, addresses }) => addresses.length === 0 && this.#memory.allows(name),
    );
    this.#lookUps.add(unresolved.map(({ name }) => ({ name, resolver })));
  }

  #expire(): void {
    const now = performance.now();
    this.#sets.apply(this.#memory.expire(now), now);
    if (!this.#isHolding) return;
    this.#sets.forgetOldRemovals(now);
    this.#lookUps.add(this.#renewals.due(now));
  }
}
