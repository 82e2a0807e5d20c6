import { MAX_OPEN_QUESTIONS, MAX_TCP_CONNECTIONS } from "../limits.ts";
import type { Answer } from "./answer.ts";
import { type Question, readAnswer, readQuestion } from "./dns-message.ts";
import { type Packet, readPacket, type TcpHeader } from "./ip-packet.ts";
import { MessageStream } from "./message-stream.ts";
import { RecentMap } from "./recent-map.ts";
import { toReset } from "./tcp-reset.ts";

const QUESTION_LIFETIME_MS = 10_000;
const MAX_QUERY_BYTES = 4096;
const MAX_ANSWER_BYTES = 2 + 0xffff;

interface Connection {
  readonly initialSequence: number;
  readonly queries: MessageStream;
  readonly answers: MessageStream;
}

/** Matches answers to questions by protocol, addresses, ports, id, name and type. */
export class Exchanges {
  readonly counts = { answers: 0, unsolicited: 0, malformed: 0 };
  readonly #questions = new RecentMap<{ open: number; askedAt: number }>(MAX_OPEN_QUESTIONS);
  readonly #connections = new RecentMap<Connection>(MAX_TCP_CONNECTIONS);
  /** When a connection last had to make room for another. */
  #evictedAt = Number.NEGATIVE_INFINITY;

  /** Takes an IP packet from a client to a trusted resolver. */
  query(bytes: Uint8Array, now: number): void {
    const packet = readPacket(bytes);
    if (packet === undefined) return;
    const flow = flowKey(packet, packet.source, packet.destination);
    for (const message of this.#queriesIn(packet, flow)) {
      const question = readQuestion(message);
      if (typeof question === "string" || question.isResponse) continue;
      const key = questionKey(flow, question);
      this.#questions.put(key, { open: (this.#questions.get(key)?.open ?? 0) + 1, askedAt: now });
    }
  }

  /**
   * Returns a reset to deliver in place of a resolver's TCP segment, if its connection is not followed. The
   * client then connects again, and repeats its question. Call this before `answer`.
   */
  resetFor(bytes: Buffer, now: number): Buffer | undefined {
    const packet = readPacket(bytes);
    if (packet?.tcp === undefined || packet.tcp.isSyn || packet.payload.length === 0)
      return undefined;
    const flow = flowKey(packet, packet.destination, packet.source);
    this.#forgetIfMissed(flow, "queries", packet.tcp);
    // At the limit, each new connection would cause the reset of another.
    const isFull = now - this.#evictedAt < QUESTION_LIFETIME_MS;
    return isFull || this.#connections.has(flow) ? undefined : toReset(bytes, packet.tcp.start);
  }

  /** Bytes that an end acknowledges have passed, so any that are missing will never come. A FIN counts as one. */
  #forgetIfMissed(
    flow: string,
    stream: "queries" | "answers",
    { isAck, acknowledged }: TcpHeader,
  ): void {
    if (isAck && this.#connections.get(flow)?.[stream].hasReached(acknowledged - 1) === false)
      this.#connections.delete(flow);
  }

  /** Takes an IP packet from a trusted resolver. Returns the answers that it completes. */
  answer(bytes: Uint8Array, now: number): Answer[] {
    const packet = readPacket(bytes);
    if (packet === undefined) return [];
    const flow = flowKey(packet, packet.destination, packet.source);
    return this.#answersIn(packet, flow, now).flatMap((message) => {
      const result = this.#match(message, flow, now);
      if (result === "unsolicited" || result === "malformed") this.counts[result] += 1;
      else this.counts.answers += 1;
      return typeof result === "string" ? [] : result;
    });
  }

  #match(
    message: Buffer,
    flow: string,
    now: number,
  ): Answer | "other" | "malformed" | "unsolicited" {
    const question = readQuestion(message);
    if (typeof question === "string") return question;
    const key = questionKey(flow, question);
    const asked = this.#questions.get(key);
    if (!question.isResponse || asked === undefined || now - asked.askedAt > QUESTION_LIFETIME_MS) {
      return "unsolicited";
    }
    const answer = readAnswer(message, question.name);
    // A client skips a malformed answer and waits for the next.
    if (answer !== "malformed") asked.open -= 1;
    if (asked.open === 0) this.#questions.delete(key);
    return answer;
  }

  #queriesIn({ tcp, payload }: Packet, flow: string): Buffer[] {
    if (tcp === undefined) return [payload];
    // With TCP Fast Open, the first segment carries a query.
    if (tcp.isSyn) return new MessageStream(0, 0).push(0, payload);
    if (tcp.isReset) this.#connections.delete(flow);
    this.#forgetIfMissed(flow, "answers", tcp);
    return this.#connections.get(flow)?.queries.push(tcp.sequence, payload) ?? [];
  }

  /** A connection is followed only from its start. Otherwise a record's text could pose as a message. */
  #answersIn({ tcp, payload }: Packet, flow: string, now: number): Buffer[] {
    if (tcp === undefined) return [payload];
    const first = tcp.isSyn ? tcp.sequence + 1 : tcp.sequence;
    let connection = this.#connections.get(flow);
    if (tcp.isSyn && connection?.initialSequence !== tcp.sequence) {
      connection = {
        initialSequence: tcp.sequence,
        queries: new MessageStream(tcp.acknowledged, MAX_QUERY_BYTES),
        answers: new MessageStream(first, MAX_ANSWER_BYTES),
      };
    }
    if (connection === undefined) return [];
    const messages = connection.answers.push(first, payload);
    const hasEnded = tcp.isReset || (tcp.isFin && connection.answers.hasReached(first));
    if (hasEnded) this.#connections.delete(flow);
    else if (this.#connections.put(flow, connection)) this.#evictedAt = now;
    return messages;
  }
}

function flowKey({ tcp }: Packet, client: string, resolver: string): string {
  return `${tcp === undefined ? "udp" : "tcp"} ${client} ${resolver}`;
}

function questionKey(flow: string, { id, type, name }: Question): string {
  return [flow, id, type, name].join(" ");
}
