import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ControlPlane } from "./control-plane.ts";

/** Exports a snapshot, and returns its file with the texts that are in effect, by path. */
export async function exportLive(
  plane: ControlPlane,
): Promise<{ estate: string; documents: Map<string, string> }> {
  const estate = join(plane.directory, "estate.json");
  await plane.must(["get", "workloads", "--export", estate]);
  const { files = [] } = JSON.parse(readFileSync(estate, "utf8"));
  const documents = new Map<string, string>();
  for (const { layer, path, data } of files) {
    if (layer === "LAYER_CORE" && documents.has(path)) continue;
    documents.set(path, Buffer.from(data, "base64").toString());
  }
  return { estate, documents };
}
