import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { GenerationalCache } from "@ringwall/streams";
import { type Down, DownSchema } from "@ringwall/wire";

/** Capacity of the cache, in messages. */
const CACHE_SIZE = 512;

/** Larger messages bypass the cache and are decoded for each agent. */
const SHARED_BYTES = 2048;

/** Protobuf tags of the per-agent and per-partition fields, which are encoded first. */
const WORKLOAD = 0x0a;
const SESSION = 0x10;
const SEQ = 0x18;
const EPOCH = 0x20;

/** Cache of decoded messages, keyed by the bytes that follow those fields. */
const contents = new GenerationalCache<Down>(CACHE_SIZE, () => 1);

/**
 * Decodes a Down message. When a change affects many agents in one process, most receive the same
 * content, so it is decoded once and they share one `body` object. Throws if the bytes are not a
 * valid Down.
 */
export function decodeDown(payload: Uint8Array): Down {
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
  // Message 1 of a session is not cacheable, because it echoes the agent's own nonce.
  if (workloadId === "" || session === 0n || seq === 1n || payload.length > SHARED_BYTES) {
    return fromBinary(DownSchema, payload);
  }
  const epoch = number(EPOCH);
  const start = payload.byteOffset + reader.pos;
  const key = Buffer.from(payload.buffer, start, payload.length - reader.pos).toString("latin1");
  let content = contents.get(key);
  if (content === undefined) {
    // Decode from a copy, so that the cache does not retain the receive buffer. `slice` would not
    // do: on a Buffer it returns a view.
    content = fromBinary(DownSchema, new Uint8Array(payload.subarray(reader.pos)));
    contents.set(key, content);
  }
  return { ...content, workloadId, session, seq, epoch };
}
