import type { Message } from "./message.ts";

/**
 * A FIFO queue of messages that tracks its size in messages and payload bytes. Dequeuing is
 * amortized O(1): an index moves through the array, which is compacted once half of it is consumed.
 */
export class Mailbox {
  #items: (Message | undefined)[] = [];
  #front = 0;
  #bytes = 0;

  /** Number of queued messages. */
  get depth(): number {
    return this.#items.length - this.#front;
  }

  /** Total payload bytes of the queued messages. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds a message at the end. */
  push(message: Message): void {
    this.#items.push(message);
    this.#bytes += payloadBytes(message);
  }

  /** Removes and returns the oldest message. */
  takeOldest(): Message | undefined {
    const message = this.#items[this.#front];
    if (message === undefined) return undefined;
    this.#items[this.#front] = undefined;
    this.#front += 1;
    this.#bytes -= payloadBytes(message);
    if (this.#front === this.#items.length) {
      this.#items = [];
      this.#front = 0;
    } else if (this.#front > 1024 && this.#front * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#front);
      this.#front = 0;
    }
    return message;
  }
}

function payloadBytes(message: Message): number {
  switch (message.kind) {
    case "record":
      return message.record.payload.length;
    case "delivery":
    case "response":
      return message.payload.length;
    case "read":
      return message.record?.payload.length ?? 0;
    default:
      return 0;
  }
}
