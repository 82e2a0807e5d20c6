import { createHash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import { pause, type Task, TaskQueue, yieldToMailbox } from "@ringwall/actor";
import { SnapshotChunkSchema } from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import { MESSAGE_BYTES } from "../limits.ts";
import { encodeVarintFields } from "../wire/down-encoder.ts";
import type { DownSender } from "./down-sender.ts";
import type { Session } from "./session.ts";
import type { PendingPush } from "./sync-state.ts";

const NO_BYTES = new Uint8Array();

/** Number of chunks sent between pauses. Pacing keeps the connection's send buffer small. */
const CHUNKS_PER_BURST = 4;
const PAUSE_MS = 10;

/** Sends snapshots that exceed the message limit in paced chunks, one snapshot at a time. */
export class ChunkedSender {
  readonly #context: GatewayContext;
  readonly #downs: DownSender;
  readonly #queue: TaskQueue;

  constructor(context: GatewayContext, downs: DownSender) {
    this.#context = context;
    this.#downs = downs;
    this.#queue = new TaskQueue(context.tasks, 1);
  }

  /** Queues a pending push for transfer. `body` is the encoded policy without a version. */
  begin(session: Session, push: PendingPush, body: Uint8Array): void {
    this.#queue.add(() => this.#send(session, push, body));
  }

  /** Hashes and sends the chunks. Stops early if the push has been dropped. */
  *#send(session: Session, push: PendingPush, body: Uint8Array): Task<void> {
    if (!session.sync.pending.includes(push)) return;
    const policy = Buffer.concat([encodeVarintFields(push.head.version), body]);
    const count = Math.ceil(policy.length / MESSAGE_BYTES);
    const parts = Array.from({ length: count }, (_, index) =>
      policy.subarray(index * MESSAGE_BYTES, (index + 1) * MESSAGE_BYTES),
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
      if (!session.sync.pending.includes(push)) return;
      const chunk = create(SnapshotChunkSchema, { ...transfer, index, data });
      this.#downs.send(
        session,
        "chunk",
        toBinary(SnapshotChunkSchema, chunk),
        NO_BYTES,
        push.trace,
      );
    }
    session.sync.sentLastChunk(this.#context.moment().monotonicMs);
  }
}
