import { hash } from "node:crypto";
import { clone, create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  type ChangeList,
  ChangeListSchema,
  type ConfigCommit,
  ConfigCommitSchema,
  type FileDelete,
  FileDeleteSchema,
  type FilePut,
  FilePutSchema,
  fromHex,
  Layer,
  toHex,
} from "@ringwall/wire";
import { type FileEntry, keyOf, type TreeChange } from "./live-tree.ts";

/** Id of a commit: SHA-256 of its record's bytes with the id unset. */
export function commitId(commit: ConfigCommit): Uint8Array<ArrayBuffer> {
  const bare = clone(ConfigCommitSchema, commit);
  bare.id = new Uint8Array(0);
  return new Uint8Array(hash("sha256", toBinary(ConfigCommitSchema, bare), "buffer"));
}

/** A tree change as stored in a ConfigCommit or ChangeList. */
interface StoredChange {
  readonly puts: FilePut[];
  readonly deletes: FileDelete[];
}

/** Converts a tree change to protobuf messages. */
export function encodeChange(change: TreeChange): StoredChange {
  return { puts: change.puts.map(encodeFilePut), deletes: change.deletes.map(encodeFileDelete) };
}

/** Converts a file entry to a protobuf message. */
export function encodeFilePut(file: FileEntry): FilePut {
  const { layer, path, size } = file;
  return create(FilePutSchema, { layer, path, sha256: fromHex(file.sha256), size: BigInt(size) });
}

/** Converts the protobuf messages of a change to a `TreeChange`. */
export function readChange(stored: StoredChange): TreeChange {
  return {
    puts: stored.puts.map(({ layer, path, sha256, size }) => ({
      key: keyOf(layer, path),
      layer,
      path,
      sha256: toHex(sha256),
      size: Number(size),
    })),
    deletes: stored.deletes.map(({ layer, path }) => keyOf(layer, path)),
  };
}

/** Encodes a change list for storage as a blob. */
export function encodeChangeList(stored: StoredChange): Uint8Array<ArrayBuffer> {
  return toBinary(ChangeListSchema, create(ChangeListSchema, stored));
}

/** Decodes a change list. Throws if the bytes are malformed. */
export function readChangeList(bytes: Uint8Array): ChangeList {
  return fromBinary(ChangeListSchema, bytes);
}

function encodeFileDelete(key: string): FileDelete {
  const layer = key.startsWith(`${Layer.CORE}/`) ? Layer.CORE : Layer.ENVIRONMENT;
  return create(FileDeleteSchema, { layer, path: key.slice(key.indexOf("/") + 1) });
}
