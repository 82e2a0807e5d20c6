import { hash } from "node:crypto";
import { type FilePut, Layer } from "@ringwall/wire";
import { hex } from "../check/hex.ts";
import type { EstateFile } from "../schedule/estate.ts";

interface Blob {
  readonly data: Uint8Array<ArrayBuffer>;
  readonly sha256: Uint8Array<ArrayBuffer>;
  readonly hex: string;
}

/** Cache of `blobOf`, shared by all seeds that run in this process. */
const blobs = new Map<string, Blob>();

/** Returns the bytes and digest of a file's text. */
export function blobOf(text: string): Blob {
  let blob = blobs.get(text);
  if (blob === undefined) {
    const data = new TextEncoder().encode(text);
    const hex = hash("sha256", data);
    blob = { data, sha256: new Uint8Array(Buffer.from(hex, "hex")), hex };
    blobs.set(text, blob);
  }
  return blob;
}

interface Placed {
  readonly layer: EstateFile["layer"];
  readonly path: string;
}

/** Returns the puts and deletes that bring the live tree to the wanted files. */
export function changesAgainst(
  live: readonly FilePut[],
  wanted: readonly EstateFile[],
): { puts: (Placed & { text: string })[]; deletes: Placed[] } {
  const held = new Map(
    live.map(({ layer, path, sha256: digest }) => [`${layer} ${path}`, hex(digest)]),
  );
  const puts: (Placed & { text: string })[] = [];
  const deletes: Placed[] = [];
  for (const { layer, path, text } of wanted) {
    const digest = held.get(`${wireFile({ layer, path }).layer} ${path}`);
    if (text === undefined) {
      if (digest !== undefined) deletes.push({ layer, path });
    } else if (digest !== blobOf(text).hex) {
      puts.push({ layer, path, text });
    }
  }
  return { puts, deletes };
}

/** Converts a file's layer and path to protobuf fields. */
export function wireFile({ layer, path }: Placed): { layer: Layer; path: string } {
  return { layer: layer === "core" ? Layer.CORE : Layer.ENVIRONMENT, path };
}
