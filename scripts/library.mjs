// Runs before and after `npm pack` of a public library. `publish` compiles it into dist/ and swaps
// in the published package.json; `restore` undoes both. This is needed because npm packs what is on
// disk, while a checkout runs from sources and uses `workspace:*` dependencies.
import {
  copyFileSync,
  cpSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "./build.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const folder = process.cwd();
const manifest = join(folder, "package.json");
const kept = join(folder, "package.json.kept");
/** The library of the messages also carries their .proto files, for clients in other languages. */
const hasProto = basename(folder) === "wire";

const readJson = (file) => JSON.parse(readFileSync(file, "utf8"));

/**
 * Restores the checkout's package.json and removes build output, even after an interrupted pack.
 */
function restore() {
  if (existsSync(kept)) renameSync(kept, manifest);
  rmSync(join(folder, "dist"), { recursive: true, force: true });
  rmSync(join(folder, "LICENSE"), { force: true });
  if (hasProto) rmSync(join(folder, "proto"), { recursive: true, force: true });
}

/** Returns the manifest of the tarball. `vendored` names the sibling packages inside it. */
function published(source, vendored) {
  const { name, version, description, license, type, exports } = source;
  const entry = (path) => {
    const compiled = path.replace("./src/", "./dist/").replace(/\.ts$/, "");
    return { types: `${compiled}.d.ts`, default: `${compiled}.js` };
  };
  const siblings = vendored.map((each) => readJson(join(root, "packages", each, "package.json")));
  const external = [source, ...siblings]
    .flatMap(({ dependencies = {} }) => Object.entries(dependencies))
    .filter(([, range]) => range !== "workspace:*");
  return {
    name,
    version,
    description,
    license,
    type,
    sideEffects: false,
    engines: readJson(join(root, "packages/operator/cli/package.json")).engines,
    files: hasProto ? ["dist", "proto"] : ["dist"],
    exports: Object.fromEntries(Object.entries(exports).map(([at, path]) => [at, entry(path)])),
    dependencies: Object.fromEntries(external),
  };
}

restore();
if (process.argv[2] === "publish") {
  const vendored = build(folder, { standalone: true });
  copyFileSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  if (hasProto) {
    cpSync(join(root, "proto/ringwall"), join(folder, "proto/ringwall"), { recursive: true });
  }
  const text = `${JSON.stringify(published(readJson(manifest), vendored), null, 2)}\n`;
  copyFileSync(manifest, kept);
  writeFileSync(manifest, text);
}
