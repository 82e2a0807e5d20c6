import { createHash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import { pause, type Task, TaskQueue, yieldToMailbox } from "@ringwall/actor";
import { SnapshotChunkSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { MESSAGE_BYTES } from "../limits.ts";
import type { DownSender } from "./down-sender.ts";
import type { Session } from "./session.ts";

const NO_BYTES = new Uint8Array();

/** Number of chunks sent between pauses. Pacing keeps the connection's send buffer small. */
const CHUNKS_PER_BURST = 4;
const PAUSE_MS = 10;

/** A push that exceeds the message limit. */
interface Transfer {
  /** The field of Down that carries the chunks. */
  readonly field: "chunk" | "guestChunk";
  /** The encoded message, in pieces that are joined only when the transfer starts. */
  readonly parts: readonly Uint8Array[];
  readonly trace: string | undefined;
  /** False once the push has been dropped, which ends the transfer. */
  readonly isWanted: () => boolean;
  /** Called in the step that sends the last chunk. */
  readonly sent: () => void;
}

/** Sends pushes that exceed the message limit in paced chunks, one push at a time. */
export class ChunkedSender {
  readonly #downs: DownSender;
  readonly #queue: TaskQueue;

  constructor(context: GatewayContext, downs: DownSender) {
    this.#downs = downs;
    this.#queue = new TaskQueue(context.tasks, 1);
  }

  /** Queues a push for transfer. */
  begin(session: Session, transfer: Transfer): void {
    this.#queue.add(() => this.#send(session, transfer));
  }

  /** Hashes and sends the chunks. Stops early if the push has been dropped. */
  *#send(session: Session, { field, parts: pieces, trace, isWanted, sent }: Transfer): Task<void> {
    if (!isWanted()) return;
    const bytes = Buffer.concat(pieces);
    const count = Math.ceil(bytes.length / MESSAGE_BYTES);
    const parts = Array.from({ length: count }, (_, index) =>
      bytes.subarray(index * MESSAGE_BYTES, (index + 1) * MESSAGE_BYTES),
    );
    const hash = createHash("sha256");
    for (const part of parts) {
      hash.update(part);
      yield* yieldToMailbox();
    }
    const id = BigInt(session.sync.seq + 1);
    const transfer = { id, count, sha256: hash.digest() };
    for (const [index, data] of parts.entries()) {
      if (index % CHUNKS_PER_BURST === 0) yield* pause(PAUSE_MS);
      if (!isWanted()) return;
      const chunk = create(SnapshotChunkSchema, { ...transfer, index, data });
      this.#downs.send(session, field, toBinary(SnapshotChunkSchema, chunk), NO_BYTES, trace);
    }
    sent();
  }
}
