import { createHash } from "node:crypto";
import { clone, create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type ConfigCheckpoint, ConfigCheckpointSchema, readMessage } from "@ringwall/wire";

/** Encodes a configuration checkpoint, including its digest. */
export function encodeConfigCheckpoint(
  said: MessageInitShape<typeof ConfigCheckpointSchema>,
): Uint8Array<ArrayBuffer> {
  const checkpoint = create(ConfigCheckpointSchema, said);
  checkpoint.totalDigest = digestOf(checkpoint);
  return toBinary(ConfigCheckpointSchema, checkpoint);
}

/** Decodes and verifies a configuration checkpoint. Returns undefined if it is damaged. */
export function readConfigCheckpoint(payload: Uint8Array): ConfigCheckpoint | undefined {
  const checkpoint = readMessage(ConfigCheckpointSchema, payload);
  const isWhole =
    checkpoint !== undefined && Buffer.compare(digestOf(checkpoint), checkpoint.totalDigest) === 0;
  return isWhole ? checkpoint : undefined;
}

function digestOf(checkpoint: ConfigCheckpoint): Uint8Array<ArrayBuffer> {
  const bare = clone(ConfigCheckpointSchema, checkpoint);
  bare.totalDigest = new Uint8Array(0);
  const hash = createHash("sha256").update(toBinary(ConfigCheckpointSchema, bare));
  return new Uint8Array(hash.digest());
}
