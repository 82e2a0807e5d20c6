// `npm run bundle` bundles every program into dist/, for the container image. With a name, it bundles that
// program into dist/ of the current folder, which is the `build` script of the program's package.
import { rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { bundledFiles, bundlePrograms, PROGRAMS } from "./release/bundles.ts";
import { keepOnlyKoffiFor } from "./release/koffi.ts";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const [only] = process.argv.slice(2);
const out = join(only === undefined ? root : process.cwd(), "dist");
const names = only === undefined ? PROGRAMS : [only];

rmSync(out, { recursive: true, force: true });
await bundlePrograms(root, out, names);
if (only === undefined) keepOnlyKoffiFor(process.arch, out);
for (const name of names) {
  const files = bundledFiles(out).filter((file) =>
    new RegExp(`^${name}(-[A-Z0-9]+)?\\.mjs$`).test(file),
  );
  const size = files.reduce((sum, file) => sum + statSync(join(out, file)).size, 0);
  process.stdout.write(`${name.padEnd(16)} ${(size / 1024).toFixed(0).padStart(6)} KiB\n`);
}
