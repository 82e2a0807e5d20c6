// `npm run generate [NAME…]` rewrites the generated files that are kept in Git.
import { spawnSync } from "node:child_process";
import { dirname } from "node:path";

const GENERATORS: ReadonlyMap<string, string> = new Map([
  ["proto", "buf generate && buf generate --template services/agent/buf.gen.yaml"],
  ["reference", "node scripts/docs/reference.ts"],
  ["versions", "node scripts/versions.ts && node scripts/kubernetes/generate.ts"],
  ["manifests", "node scripts/kubernetes/generate.ts"],
  ["surface", "node test/release/compatibility/surface/main.ts"],
  ["pictures", "node scripts/docs/picture.ts && node test/system/console/pictures.ts"],
  ["faults", "node test/resilience/faults/run.ts --write"],
]);

/** The others need Helm, Chromium or root, or record a promise of compatibility. */
const DEFAULTS: readonly string[] = ["proto", "reference"];

const names = process.argv.length > 2 ? process.argv.slice(2) : DEFAULTS;
if (names.some((name) => !GENERATORS.has(name))) {
  const all = [...GENERATORS.keys()].join("|");
  process.stderr.write(`Usage: npm run generate [${all}]...\nDefault: ${DEFAULTS.join(" ")}\n`);
  process.exit(2);
}
for (const [name, command] of GENERATORS) {
  if (!names.includes(name)) continue;
  const cwd = dirname(import.meta.dirname);
  const { status } = spawnSync(command, { cwd, shell: true, stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}
