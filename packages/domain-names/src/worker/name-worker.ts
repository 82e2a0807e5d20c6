import { setImmediate as nextTurn } from "node:timers/promises";
import { Exchanges } from "../answers/exchanges.ts";
import { NameMemory } from "../answers/name-memory.ts";
import type { LearnedAddress, NameCounts } from "../contract.ts";
import { type Channel, LOG_PREFIXES } from "../kernel/commands.ts";
import type { KernelElement } from "../kernel/elements.ts";
import type { SeenPacket } from "../kernel/queue-messages.ts";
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
  readonly #memory: NameMemory;
  readonly #sets: SetWriter;
  #queue: PacketQueue | undefined;
  #clients: ReadonlySet<string> = new Set();
  #isHolding = false;

  constructor({ nft, graceMs }: WorkerOptions, onQueueLost: () => void) {
    this.#nft = nft;
    this.#onQueueLost = onQueueLost;
    this.#memory = new NameMemory(graceMs);
    this.#sets = new SetWriter(this.#memory, this.#commands);
    setInterval(() => this.#expire(), EXPIRY_INTERVAL_MS);
  }

  async open(): Promise<Channel> {
    await this.close();
    await this.#commands.connect();
    const queue = await PacketQueue.open(this.#nft, {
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
    this.#lookUps.keepOnly(patterns);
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

  /** Default: all patterns. */
  rewrite(patterns?: readonly string[]): Promise<void> {
    return this.#sets.rewrite(patterns);
  }

  lookUp(names: readonly string[], resolvers: readonly string[]): void {
    this.#lookUps.add(names, resolvers);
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

  #read(packet: SeenPacket): void {
    if (this.#selfTest.take(packet)) return;
    const now = performance.now();
    if (packet.kind === "held" || packet.prefix === LOG_PREFIXES.answer) {
      for (const answer of this.#exchanges.answer(packet.bytes, now)) {
        this.#sets.apply(this.#memory.learn(answer, now), now);
      }
    } else if (packet.prefix === LOG_PREFIXES.query) {
      this.#exchanges.query(packet.bytes, now);
    }
  }

  #expire(): void {
    const now = performance.now();
    this.#sets.apply(this.#memory.expire(now), now);
    if (this.#isHolding) this.#sets.forgetOldRemovals(now);
  }
}
