import { AgentError, messageOf, Semaphore } from "@ringwall/basics";
import { readAddress } from "@ringwall/domain-names";
import { isGuestPort, listLinks } from "@ringwall/host-network";
import { CONTROL, EventSocket, errnoOf, netnsOf, typeOf } from "@ringwall/netlink";
import { bindQueue, decodePacket, release } from "@ringwall/nftables/queue";
import { HOLD_QUEUE, HoldTables } from "./hold-tables.ts";
import type { Need, Readiness, Stage } from "./readiness.ts";

/** A new port of a closed bridge, and an address from which it has sent. */
export interface Sender {
  /** The index of the port. */
  readonly port: number;
  readonly address: string;
}

export interface FirstPacketsOptions {
  readonly nft: readonly string[];
  /** Updates the port table at once, because a short job may end before a link event is handled. Never rejects. */
  readonly followLinks: () => Promise<void>;
  /** Called from time to time while packets wait for a container that the engine has not listed. */
  readonly unlisted?: ((sender: Sender) => void) | undefined;
  readonly warn?: ((message: string) => void) | undefined;
}

interface Held {
  readonly id: number;
  readonly bytes: Buffer;
  readonly sinceMs: number;
  /** As of the current table. */
  need?: Need | undefined;
}

interface Newcomer extends Sender {
  readonly sinceMs: number;
  packets: readonly Held[];
  /** When its peers count as knowing it. Undefined until it has rules. */
  knownAtMs?: number;
  asksAtMs: number;
}

/** Further packets meet the rules at once. */
const LIMITS = { packets: 1024, packetsOfPort: 128, copiedBytes: 128 };
/** A packet waits at most this long. */
const HOLD_MS = 10_000;
/** A port whose container has no rules is held for about as long as TCP tries to connect. */
const WITHOUT_RULES_MS = 120_000;
/** How long a container with rules waits for its peers to know its address. The control plane may be down. */
const WAITS: Partial<Record<Stage, number>> = {
  unregistered: 3000,
  registered: 500,
  unfiltered: 0,
};
/** The pause between two questions grows to `share` of the time that the port has waited. */
const ASK_MS = { first: 50, again: 250, share: 0.2 };
const REVIEW_MS = 10;

/**
 * Holds the first packets of new containers until the rules for them are loaded (ADR 54). No method
 * rejects: without the queue, those packets are dropped.
 */
export class FirstPackets {
  readonly #options: FirstPacketsOptions;
  readonly #tables: HoldTables;
  readonly #mutex = new Semaphore(1);
  readonly #newcomers = new Map<number, Newcomer>();
  /** The ports that are no longer held. */
  #started: ReadonlySet<number> = new Set();
  #rules: Readiness | undefined;
  /** True while the tables change, so that `#rules` may not describe them. */
  #isPaused = false;
  #isActive = false;
  #socket: EventSocket | undefined;
  #timer: NodeJS.Timeout | undefined;
  #failure: string | undefined;

  constructor(options: FirstPacketsOptions) {
    this.#options = options;
    this.#tables = new HoldTables(options.nft);
  }

  /** Lets packets be held. Returns a function that ends this. */
  activate(): () => void {
    this.#isActive = true;
    void this.#load();
    return () => this.close();
  }

  /** Call it before the tables change. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Call it if the tables have not changed after all. */
  resume(): void {
    this.#isPaused = false;
  }

  /** Takes the rules that are in force after an install. Undefined on a host without an engine. */
  async follow(rules: Readiness | undefined): Promise<void> {
    const before = this.#rules?.subnets.join();
    this.#rules = rules;
    this.resume();
    for (const { packets } of this.#newcomers.values())
      for (const packet of packets) packet.need = undefined;
    this.#review();
    if (before !== rules?.subnets.join()) await this.#load();
  }

  /** Loads the tables again if they are gone, or could not be loaded. */
  async repair(): Promise<void> {
    if (!this.#rules?.subnets.length) return;
    await this.#mutex.run(() => this.#tables.check().catch(() => undefined));
    await this.#load();
  }

  /** Deletes the tables. Rejects with `backend-unavailable`. */
  remove(): Promise<void> {
    this.#rules = undefined;
    return this.#mutex.run(() => {
      this.#closeQueue();
      return this.#tables.remove();
    });
  }

  /** The kernel drops the packets that wait. The tables stay, and hold no more. */
  close(): void {
    this.#isActive = false;
    this.#closeQueue();
  }

  #load(): Promise<void> {
    const load = async (): Promise<void> => {
      const { subnets = [] } = this.#rules ?? {};
      if (!this.#isActive || (subnets.length === 0 && this.#socket === undefined)) return;
      const links = await listLinks(netnsOf(this.#options.nft));
      const existing = new Set(links.map(({ index }) => index));
      // Containers that run already must not wait for a control plane that may be down.
      this.#started = this.#socket
        ? this.#started.intersection(existing)
        : new Set(links.filter(isGuestPort).map(({ index }) => index));
      await this.#tables.follow(subnets, [...this.#started]);
      if (this.#isActive) this.#socket ??= this.#openQueue();
    };
    return this.#mutex.run(() => load().catch((thrown: unknown) => this.#fail(thrown)));
  }

  #openQueue(): EventSocket {
    const socket = new EventSocket({
      protocol: "netfilter",
      netns: netnsOf(this.#options.nft),
      bufferBytes: 2 << 20,
      // The kernel lets the packets go on for which it has no room.
      mayOverflow: true,
      receive: (message) => this.#receive(message),
      received: () => this.#review(),
      lost: (error) => this.#fail(error),
    });
    socket.send(bindQueue(HOLD_QUEUE, LIMITS.packets, LIMITS.copiedBytes));
    return socket;
  }

  #closeQueue(): void {
    clearTimeout(this.#timer);
    this.#newcomers.clear();
    void this.#socket?.close();
    this.#socket = undefined;
  }

  #fail(thrown: unknown): void {
    const [reason] = messageOf(thrown).split("\n");
    const failure = `new containers lose their first packets, and image builds beside them have no network: ${reason}`;
    if (failure !== this.#failure) this.#options.warn?.(failure);
    this.#failure = failure;
    this.#closeQueue();
  }

  #receive(message: Buffer): void {
    if (typeOf(message) === CONTROL.error && !isGone(errnoOf(message))) {
      const fix = `queue ${HOLD_QUEUE} is in use, or the kernel module nfnetlink_queue is missing`;
      this.#fail(new AgentError("backend-unavailable", fix));
    }
    const packet = decodePacket(message);
    if (packet?.kind !== "held") return;
    const { id, bytes, port } = packet;
    const sinceMs = performance.now();
    const newcomer = this.#newcomers.get(port) ?? {
      port,
      address: readAddress(bytes, "source"),
      sinceMs,
      packets: [],
      asksAtMs: sinceMs + ASK_MS.first,
    };
    if (this.#started.has(port) || newcomer.packets.length >= LIMITS.packetsOfPort) {
      this.#release([{ id }]);
      return;
    }
    if (!this.#newcomers.has(port) && this.#rules?.stageOf(port, newcomer.address) === "unlisted")
      void this.#options.followLinks().then(() => this.#review());
    newcomer.packets = [...newcomer.packets, { id, bytes, sinceMs }];
    this.#newcomers.set(port, newcomer);
  }

  #review(): void {
    clearTimeout(this.#timer);
    const nowMs = performance.now();
    const started = this.#started;
    for (const newcomer of this.#newcomers.values()) this.#reviewPort(newcomer, nowMs);
    if (started !== this.#started) void this.#load();
    if (this.#newcomers.size > 0) this.#timer = setTimeout(() => this.#review(), REVIEW_MS).unref();
  }

  #reviewPort(newcomer: Newcomer, nowMs: number): void {
    const { port, address, sinceMs, packets } = newcomer;
    const rules = this.#isPaused ? undefined : this.#rules;
    const stage = rules?.stageOf(port, address);
    const waitMs = stage && WAITS[stage];
    if (waitMs !== undefined)
      newcomer.knownAtMs = Math.min(newcomer.knownAtMs ?? Infinity, nowMs + waitMs);
    const isKnown = nowMs >= (newcomer.knownAtMs ?? Infinity);
    const isDue = (packet: Held): boolean => {
      if (nowMs - packet.sinceMs >= HOLD_MS || stage === "unfiltered") return true;
      if (rules === undefined || stage === "unlisted") return false;
      packet.need ??= rules.needOf(packet.bytes);
      if (stage === "waiting") return packet.need === "binding";
      return packet.need === "peers" ? isKnown : packet.need !== "guests";
    };
    const due = packets.filter(isDue);
    newcomer.packets = packets.filter((packet) => !due.includes(packet));
    this.#release(due);
    if (stage === "unlisted" && newcomer.packets.length > 0 && nowMs >= newcomer.asksAtMs) {
      newcomer.asksAtMs = nowMs + Math.max(ASK_MS.again, (nowMs - sinceMs) * ASK_MS.share);
      this.#options.unlisted?.({ port, address });
    }
    const isOver = isKnown || nowMs - sinceMs >= WITHOUT_RULES_MS;
    if (isOver && !this.#started.has(port)) this.#started = new Set([...this.#started, port]);
    if (isOver && newcomer.packets.length === 0) this.#newcomers.delete(port);
  }

  #release(packets: readonly Pick<Held, "id">[]): void {
    if (packets.length === 0) return;
    try {
      this.#socket?.send(Buffer.concat(packets.map(({ id }) => release(HOLD_QUEUE, id))));
    } catch (thrown) {
      this.#fail(thrown);
    }
  }
}

/** True for no error, and for ENOENT: the kernel has dropped the packet, because its port is gone. */
function isGone(errno: number): boolean {
  return errno === 0 || errno === 2;
}
