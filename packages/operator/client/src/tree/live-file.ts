import { type FilePut, Layer } from "@ringwall/wire";

/** Layer of the live configuration. */
export type LayerName = "core" | "environment";

/** One file of the live tree. */
export interface LiveFile {
  readonly layer: LayerName;
  readonly path: string;
  readonly sha256: Uint8Array;
  readonly size: number;
}

/** Converts a layer name to the protobuf enum. */
export function wireLayer(layer: LayerName): Layer {
  return layer === "core" ? Layer.CORE : Layer.ENVIRONMENT;
}

/** Converts the protobuf layer enum to its name. */
export function layerName(layer: Layer): LayerName {
  return layer === Layer.CORE ? "core" : "environment";
}

/** Converts a protobuf FilePut to a LiveFile. */
export function liveFile({ layer, path, sha256, size }: FilePut): LiveFile {
  return { layer: layerName(layer), path, sha256, size: Number(size) };
}
