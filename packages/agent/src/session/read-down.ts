import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { Recent } from "@ringwall/logs";
import { type Down, DownSchema } from "@ringwall/wire";

/** Messages that are remembered. */
const KEPT = 512;

/** A longer one is read for each agent. */
const SHARED_BYTES = 2048;

/** Tags of the fields that are an agent's or its partition's own: they come first. */
const WORKLOAD = 0x0a;
const SESSION = 0x10;
const SEQ = 0x18;
const EPOCH = 0x20;

/** What messages say behind these, by its bytes. */
const contents = new Recent<Down>(KEPT, () => 1);

/**
 * Reads a Down. When a change concerns many agents of one process, most of them are told the same: that is
 * read once, and they get the very same `body`. Throws if the bytes are no Down.
 */
export function readDown(payload: Uint8Array): Down {
  const reader = new BinaryReader(payload);
  const isNext = (tag: number) => {
    const isIt = payload[reader.pos] === tag;
    if (isIt) reader.pos += 1;
    return isIt;
  };
  const number = (tag: number) => (isNext(tag) ? BigInt(reader.uint64()) : 0n);
  const workloadId = isNext(WORKLOAD) ? reader.string() : "";
  const session = number(SESSION);
  const seq = number(SEQ);
  // The first message of a session answers the agent's own nonce.
  if (workloadId === "" || session === 0n || seq === 1n || payload.length > SHARED_BYTES) {
    return fromBinary(DownSchema, payload);
  }
  const epoch = number(EPOCH);
  const start = payload.byteOffset + reader.pos;
  const key = Buffer.from(payload.buffer, start, payload.length - reader.pos).toString("latin1");
  let content = contents.get(key);
  if (content === undefined) {
    // From a copy: the buffer that it came in can go.
    content = fromBinary(DownSchema, payload.slice(reader.pos));
    contents.set(key, content);
  }
  return { ...content, workloadId, session, seq, epoch };
}
