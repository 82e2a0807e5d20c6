/**
 * Encodes records as a JetStream snapshot, the only way to store them with their sequences and times.
 * The entries are those of server/stream_backup.go and server/archive in nats-server 2.15. They are
 * wrapped in uncompressed S2 frames.
 */
import type { ArchivedRecord } from "../archive/format.ts";

/** The first nats-server release that reads this format. */
export const SNAPSHOT_SERVER_VERSION = "2.15";

const S2_STREAM_ID = Buffer.from("\xff\x06\x00\x00S2sTwO", "latin1");
const S2_UNCOMPRESSED = 1;
const MAGIC = Buffer.from("NATSARC1");
const CHUNK_BYTES = 256 * 1024;
/** The server may sync each record, and abandons a restore if one chunk takes it five seconds. */
const CHUNK_RECORDS = 32;
const BLANK: ArchivedRecord = {
  sequence: 0,
  timeUnixMs: 0,
  subject: "",
  headers: "",
  payload: new Uint8Array(),
};

const CRC32C_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  return crc;
});

/** Yields the chunks of a snapshot. The server treats sequences without a record as deleted. */
export async function* encodeSnapshot(
  state: { readonly first_seq: number; readonly last_seq: number },
  records: AsyncIterable<ArchivedRecord>,
): AsyncGenerator<Uint8Array> {
  yield S2_STREAM_ID;
  let entries = [
    MAGIC,
    encodeEntry({ ...BLANK, subject: "state.json", payload: Buffer.from(JSON.stringify(state)) }),
  ];
  let bytes = 0;
  for await (const record of records) {
    entries.push(encodeEntry(record));
    bytes += record.payload.length;
    if (entries.length < CHUNK_RECORDS && bytes < CHUNK_BYTES) continue;
    yield* encodeFrames(Buffer.concat(entries));
    entries = [];
    bytes = 0;
  }
  // A blank entry marks the end.
  yield* encodeFrames(Buffer.concat([...entries, encodeEntry(BLANK)]));
}

function encodeEntry({ subject, timeUnixMs, sequence, headers, payload }: ArchivedRecord): Buffer {
  const name = Buffer.from(subject);
  const header = Buffer.from(headers === "" ? "" : `NATS/1.0\r\n${headers}\r\n`);
  // The time is a signed varint, which doubles a positive number.
  const time = BigInt(timeUnixMs) * 1_000_000n * 2n;
  const varints: number[] = [];
  for (const field of [name.length, time, sequence, header.length, payload.length]) {
    let rest = BigInt(field);
    for (; rest >= 0x80n; rest >>= 7n) varints.push(Number(rest & 0x7fn) | 0x80);
    varints.push(Number(rest));
  }
  return Buffer.concat([Buffer.from(varints), name, header, payload]);
}

function* encodeFrames(bytes: Buffer): Generator<Buffer> {
  for (let start = 0; start < bytes.length; start += CHUNK_BYTES) {
    const data = bytes.subarray(start, start + CHUNK_BYTES);
    const header = Buffer.alloc(8);
    header.writeUInt8(S2_UNCOMPRESSED);
    header.writeUIntLE(data.length + 4, 1, 3);
    header.writeUInt32LE(maskedCrc32c(data), 4);
    yield Buffer.concat([header, data]);
  }
}

function maskedCrc32c(data: Uint8Array): number {
  let crc = -1;
  for (let at = 0; at < data.length; at += 1)
    crc = (crc >>> 8) ^ (CRC32C_TABLE[(crc ^ (data[at] ?? 0)) & 0xff] ?? 0);
  return (((~crc >>> 15) | (~crc << 17)) + 0xa282ead8) >>> 0;
}
