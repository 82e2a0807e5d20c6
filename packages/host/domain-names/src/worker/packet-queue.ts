import { getSystemErrorName } from "node:util";
import {
  CONTROL,
  encodeMessage,
  errnoOf,
  FLAG,
  type Netns,
  sequenceOf,
  setSequence,
  typeOf,
} from "@ringwall/netlink";
import {
  appendQueueTarget,
  bindLogGroup,
  bindQueue,
  decodePacket,
  queueFallbacks,
  release,
  releaseUpTo,
  type SeenPacket,
} from "@ringwall/nftables/queue";
import { MAX_QUEUED_PACKETS } from "../limits.ts";
import { Relay } from "../relay/relay.ts";

/** The queue and the log group take the first of these numbers that is free for both. */
const FIRST_NUMBER = 21_079;
const LAST_NUMBER = FIRST_NUMBER + 7;
const TICK_MS = 250;
/** Ticks are counted, not timed, so that a pause of the whole process is no failure. */
const MAX_SILENT_TICKS = 40;
/** A relay gets this many more ticks to start. */
const START_TICKS = 200;

export interface PacketListener {
  /** A held packet is released after this returns, or else the packet that it returns. */
  packet(packet: SeenPacket): Buffer | undefined;
  /** Called four times a second while the relay passes messages in both directions. */
  heartbeat(): void;
}

/** One netlink socket with a packet queue and a log group, so that both arrive in order. */
export class PacketQueue {
  readonly number: number;
  /** Resolves when the relay has ended. */
  readonly ended: Promise<void>;
  readonly #relay: Relay;
  readonly #listener: PacketListener;
  readonly #requests = new Map<number, (error: string | undefined) => void>();
  #sequence = 0;
  #silentTicks = -START_TICKS;
  #hasEnded = false;
  #lastHeld: number | undefined;

  static async open(netns: Netns, listener: PacketListener): Promise<PacketQueue> {
    for (let number = FIRST_NUMBER; number <= LAST_NUMBER; number++) {
      const queue = new PacketQueue(netns, number, listener);
      await queue.#relay.opened;
      const error =
        (await queue.#request(bindLogGroup(number))) ??
        (await queue.#request(bindQueue(number, MAX_QUEUED_PACKETS)));
      if (error === undefined) return queue;
      await queue.close();
      if (error !== "EPERM" && error !== "EBUSY") {
        throw new Error(
          `the packet queue cannot be opened (${error}): load the kernel modules nfnetlink_queue and nfnetlink_log`,
        );
      }
    }
    throw new Error(
      `the packet queues or log groups ${FIRST_NUMBER} to ${LAST_NUMBER} are in use, or the agent lacks CAP_NET_ADMIN`,
    );
  }

  private constructor(netns: Netns, number: number, listener: PacketListener) {
    this.number = number;
    this.#listener = listener;
    this.#relay = new Relay({ netns, ...queueFallbacks(number) }, (messages) => {
      this.#silentTicks = 0;
      for (const message of messages) this.#receive(message);
      // One verdict covers all packets of one read.
      this.#release();
    });
    const timer = setInterval(() => this.#tick(), TICK_MS);
    this.ended = this.#relay.ended.then(() => {
      clearInterval(timer);
      this.#hasEnded = true;
      for (const settle of this.#requests.values()) settle("EPIPE");
    });
  }

  /** Resolves once all packets that the kernel has sent so far are handled and released. */
  async drain(): Promise<void> {
    // The second request follows the verdict for the packets that came with the first answer.
    await this.#request(encodeNoop());
    await this.#request(encodeNoop());
  }

  async appendTarget(table: string, chain: string): Promise<void> {
    const error = await this.#request(...appendQueueTarget(table, chain, this.number));
    if (error === undefined) return;
    throw new Error(`no rule can queue packets (${error}): load the kernel module nft_queue`);
  }

  /** The relay releases the remaining packets as it exits. */
  close(): Promise<void> {
    this.#relay.stop();
    return this.ended;
  }

  /** Returns the name of the kernel's error, if there is one. */
  #request(...messages: Buffer[]): Promise<string | undefined> {
    if (this.#hasEnded) return Promise.resolve("EPIPE");
    const sequence = ++this.#sequence;
    for (const message of messages) setSequence(message, sequence);
    this.#relay.send(Buffer.concat(messages));
    return new Promise((resolve) => this.#requests.set(sequence, resolve));
  }

  #tick(): void {
    if (++this.#silentTicks > MAX_SILENT_TICKS) this.#relay.kill();
    void this.#request(encodeNoop()).then((error) => {
      if (error === undefined) this.#listener.heartbeat();
    });
  }

  #receive(message: Buffer): void {
    if (typeOf(message) === CONTROL.error) this.#acknowledge(message);
    const packet = decodePacket(message);
    if (packet === undefined) return;
    const replacement = this.#listener.packet(packet);
    if (packet.kind !== "held") return;
    if (replacement !== undefined) {
      this.#release();
      this.#relay.send(release(this.number, packet.id, replacement));
      return;
    }
    this.#lastHeld = packet.id;
  }

  #release(): void {
    if (this.#lastHeld === undefined) return;
    this.#relay.send(releaseUpTo(this.number, this.#lastHeld));
    this.#lastHeld = undefined;
  }

  /** Replies come in order, so the reply to any earlier request was lost to a full socket. */
  #acknowledge(message: Buffer): void {
    const acknowledged = sequenceOf(message);
    const errno = errnoOf(message);
    for (const [sequence, settle] of this.#requests) {
      if (sequence > acknowledged) break;
      this.#requests.delete(sequence);
      if (sequence < acknowledged) settle("ENOBUFS");
      else settle(errno > 0 ? getSystemErrorName(-errno) : undefined);
    }
  }
}

/** Encodes a request that the kernel only acknowledges. */
function encodeNoop(): Buffer {
  return encodeMessage(CONTROL.noop, FLAG.acknowledge);
}
