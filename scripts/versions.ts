// `npm run generate versions` copies Ringwall's version and the pinned nats-server version into the files
// that cannot import them.
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { NATS_SERVER_VERSION } from "../packages/base/installation/src/tools/nats-server.mjs";
import { PACKAGE_FOLDERS } from "./workspace.ts";

const ROOT: string = dirname(import.meta.dirname);

/** Ringwall's version. The root package.json is the only place where it is set by hand. */
export const VERSION: string = manifest.version;

/** A glob, a pattern that matches the version in those files, and the version that belongs there. */
const COPIES: readonly (readonly [files: string, pattern: RegExp, version: string])[] = [
  [`{${PACKAGE_FOLDERS},test}/package.json`, /(?<=^ {2}"version": ")[^"]+/m, VERSION],
  ["deploy/helm/ringwall/Chart.yaml", /(?<=^version: |^appVersion: ")[^"\n]+/gm, VERSION],
  ["deploy/kubernetes/kustomization.yaml", /(?<=name: ringwall,.*newTag: ")[^"]+/, VERSION],
  ["deploy/kubernetes/kustomization.yaml", /(?<=name: nats,.*newTag: ")[^"]+/, NATS_SERVER_VERSION],
  ["deploy/helm/ringwall/values.yaml", /(?<=image: nats:)\S+/g, NATS_SERVER_VERSION],
  ["deploy/docker-compose.yml", /(?<=image: nats:)\S+/g, NATS_SERVER_VERSION],
  ["{README.md,docs/**/*.md}", /(?<=ringwall-(?:chart-|agent[-_])?)\d+\.\d+\.\d+/g, VERSION],
];

/** Returns the corrected text of each file that names another version, by its path in the checkout. */
export function outdatedFiles(): Map<string, string> {
  const corrected = new Map<string, string>();
  for (const [files, pattern, version] of COPIES) {
    for (const file of globSync(files, { cwd: ROOT })) {
      const before = corrected.get(file) ?? readFileSync(join(ROOT, file), "utf8");
      const after = before.replace(pattern, version);
      if (after !== before) corrected.set(file, after);
    }
  }
  return corrected;
}

if (process.argv[1] === import.meta.filename) {
  for (const [file, text] of outdatedFiles()) writeFileSync(join(ROOT, file), text);
}
