import { fileURLToPath } from "node:url";
import { renderChart } from "./helm.ts";

/** The folder for `kubectl apply -k`. */
export const PLAIN_FOLDER: string = fileURLToPath(
  new URL("../../deploy/kubernetes", import.meta.url),
);

// A claim would turn a service's Deployment into a StatefulSet. `kubectl apply` deletes nothing, so
// an upgraded installation would keep running its old pods.
const VALUES = "profile=ha,revocations.persistent=false";
const HEADER =
  "# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.";

/** Renders the generated files of deploy/kubernetes, by file name. */
export function plainManifests(): Map<string, string> {
  const files = new Map<string, string>();
  for (const document of renderChart("--set", VALUES).split(/^---\n/m)) {
    const [, file, body] = /^# Source: .*\/(.+)\n([\s\S]*)/.exec(document) ?? [];
    if (file === undefined || body === undefined) continue;
    const text = body.trim().replaceAll(/ +$/gm, "");
    files.set(file, `${files.get(file) ?? `${HEADER}\n`}---\n${text}\n`);
  }
  return files;
}
