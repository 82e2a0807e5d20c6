// Enforces the architecture's layering: which packages may import which, and what pure code may
// use.
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { libraryFolders } from "./release/libraries.ts";

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** The workspace packages that each package may import. Imports point only to lower layers. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  basics: [],
  "byte-order": [],
  wire: [],
  addresses: [],
  "text-formats": [],
  labels: ["byte-order"],
  endpointmeta: ["wire", "addresses"],
  rendered: ["byte-order", "wire", "addresses"],
  routes: ["addresses", "byte-order", "wire"],
  kubernetes: ["addresses", "wire", "endpointmeta", "labels", "policy"],
  policy: [
    "addresses",
    "byte-order",
    "endpointmeta",
    "labels",
    "text-formats",
    "rendered",
    "routes",
    "wire",
  ],
  engine: [
    "addresses",
    "byte-order",
    "endpointmeta",
    "labels",
    "policy",
    "rendered",
    "routes",
    "wire",
  ],
  analysis: ["addresses", "byte-order", "engine", "labels", "policy", "rendered", "routes", "wire"],
  files: [],
  declared: ["byte-order", "files", "text-formats"],
  actor: [],
  keys: ["wire"],
  streams: ["actor", "byte-order", "wire"],
  client: [
    "addresses",
    "analysis",
    "engine",
    "labels",
    "policy",
    "rendered",
    "routes",
    "streams",
    "text-formats",
    "wire",
  ],
  telemetry: ["actor"],
  bus: ["actor", "keys", "streams", "telemetry", "wire"],
  "config-tree": ["actor", "bus", "byte-order", "policy", "streams", "wire"],
  nftables: ["addresses", "rendered", "wire"],
  "flow-recorder": ["actor", "addresses", "domain-names", "files", "nftables", "rendered", "wire"],
  "domain-names": ["addresses", "nftables"],
  agent: [
    "actor",
    "addresses",
    "domain-names",
    "endpointmeta",
    "files",
    "flow-recorder",
    "nftables",
    "rendered",
    "routes",
    "streams",
    "text-formats",
    "wire",
  ],
  "container-follower": ["addresses", "endpointmeta", "wire"],
  installation: [],
  devenv: [
    "addresses",
    "analysis",
    "endpointmeta",
    "files",
    "installation",
    "keys",
    "labels",
    "policy",
    "text-formats",
    "wire",
  ],
  "console-server": ["bus", "client", "installation", "keys", "text-formats", "wire"],
  "host-import": ["endpointmeta", "labels", "text-formats", "wire"],
  "server-setup": ["console-server", "files", "installation", "keys", "streams", "text-formats"],
  backup: ["actor", "bus", "files", "streams", "wire"],
  cli: [
    "addresses",
    "backup",
    "console-server",
    "container-follower",
    "host-import",
    "server-setup",
    "agent",
    "analysis",
    "bus",
    "client",
    "declared",
    "devenv",
    "endpointmeta",
    "engine",
    "installation",
    "keys",
    "labels",
    "policy",
    "text-formats",
    "rendered",
    "routes",
    "kubernetes",
    "streams",
    "telemetry",
    "wire",
    "console",
  ],
  console: [
    "addresses",
    "analysis",
    "client",
    "declared",
    "labels",
    "policy",
    "rendered",
    "routes",
    "wire",
  ],
  "test-server": ["keys"],
  testkit: [
    "actor",
    "bus",
    "engine",
    "keys",
    "labels",
    "policy",
    "rendered",
    "streams",
    "test-server",
    "wire",
  ],
};
/** The released libraries. Every other package may also import `basics`, which is private. */
const RELEASED = new Set(libraryFolders().map((folder) => basename(folder)));
/** Packages that only tests may import. */
const FOR_TESTS = new Set(["testkit", "test-server"]);
const SERVICES_MAY_IMPORT = Object.keys(MAY_IMPORT).filter((name) => !FOR_TESTS.has(name));

/** The only service that may import other services, because it runs them in one process. */
const WHOLE = "control-plane";
const PARTS = readdirSync(join(root, "services")).filter((name) => name !== WHOLE);

/** Packages whose shipped code reads no clock, random, I/O or logger. */
const PURE = new Set([
  "basics",
  "addresses",
  "byte-order",
  "text-formats",
  "streams",
  "labels",
  "endpointmeta",
  "rendered",
  "routes",
  "kubernetes",
  "policy",
  "engine",
  "analysis",
  "config-tree",
  "declared",
  "client",
]);
/** The I/O that pure packages are allowed: file system access, programs and the browser's socket. */
const EDGE = /^packages\/(declared\/src\/fs\/|client\/src\/socket\/|basics\/src\/run-program)/;
/** In services everything is a pure reducer but the entry point and the adapters. */
const SERVICE_EDGE = /^services\/[^/]+\/src\/(main\.ts|edge\/|sources\/)/;

const PURE_BUILTINS: Readonly<Record<string, readonly string[]>> = {
  "node:crypto": ["createHash", "hash"],
  "node:buffer": ["Buffer", "isUtf8"],
};
const IMPURE_WORDS =
  /\b(Date\.now|new Date\(\)|Math\.random|performance\.now|setTimeout|setInterval|setImmediate|process\.(env|stdout|stderr|hrtime|argv|cwd)|console\.|(?<![.#\w])fetch\(|crypto\.randomUUID|randomBytes|systemClock)/;
const IMPURE_LIBRARIES = /^(@nats-io\/|pino|@opentelemetry\/|prom-client)/;

/** Only packages/streams may decode stored records or define the ordering of inputs. */
const STREAMS_ONLY =
  /(?:fromBinary|readMessage)\(\s*(?:ConfigRecord|ChangeList|WorkloadRecord|PartitionOwner|RenderBatch|VersionRecord|VersionCheckpoint|ConfigCheckpoint|StatusPage|FlowRecord|TokenRecord|AuditRecord|AlertState)Schema|function isBelow\(/;

const IMPORT =
  /(?:^|\n)\s*(?:import|export)\s+(type\s+)?([^"';]*?)\s*from\s*"([^"]+)"|import\(\s*"([^"]+)"\s*\)|(?:^|\n)\s*import\s+"([^"]+)"/g;

interface Import {
  readonly target: string;
  readonly names: readonly string[];
}

function importsOf(text: string): Import[] {
  return [...text.matchAll(IMPORT)].map((match) => ({
    target: match[3] ?? match[4] ?? match[5] ?? "",
    names: (match[2] ?? "")
      .replace(/[{}]/g, "")
      .split(",")
      .map(
        (name) =>
          name
            .replace(/^\s*type\s+/, "")
            .split(" as ")[0]
            ?.trim() ?? "",
      )
      .filter((name) => name !== ""),
  }));
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, "").replace(/(^|[^:"'`])\/\/.*$/gm, "$1");
}

function sourcesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.(tsx?|mts)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((file) => !file.includes("/node_modules/") && !file.includes("/gen/"));
}

const problems: string[] = [];

function checkFile(
  kind: "packages" | "services",
  name: string,
  declared: Set<string>,
  file: string,
): void {
  const path = relative(root, file);
  const test = /\.test\.ts$|\/testing\//.test(path);
  const text = withoutComments(readFileSync(file, "utf8"));
  const service = name === WHOLE ? [...SERVICES_MAY_IMPORT, ...PARTS] : SERVICES_MAY_IMPORT;
  const layers = kind === "services" ? service : (MAY_IMPORT[name] ?? []);
  const allowed = RELEASED.has(name) ? layers : [...layers, "basics"];
  const pure =
    !test &&
    ((kind === "packages" && PURE.has(name) && !EDGE.test(path)) ||
      (kind === "services" && !SERVICE_EDGE.test(path) && name !== "agent"));
  for (const { target, names } of importsOf(text)) {
    if (target.startsWith(".")) {
      const inside = resolve(dirname(file), target);
      const isOwnManifest = inside === join(root, kind, name, "package.json");
      if (!inside.startsWith(join(root, kind, name, "src")) && !isOwnManifest) {
        problems.push(
          `${path}: "${target}" leaves the package; import the other package's public API`,
        );
      }
    } else if (target.startsWith("@ringwall/")) {
      const other = target.split("/")[1] ?? "";
      if (target.includes("/src/"))
        problems.push(`${path}: "${target}" reaches into another package's src`);
      if (!allowed.includes(other) && !(test && FOR_TESTS.has(other)) && other !== name) {
        problems.push(`${path}: ${kind}/${name} may not import @ringwall/${other}`);
      }
      if (!declared.has(`@ringwall/${other}`) && other !== name) {
        problems.push(`${path}: @ringwall/${other} is not in ${kind}/${name}/package.json`);
      }
    } else if (pure && target.startsWith("node:")) {
      const fine = PURE_BUILTINS[target];
      const bad = fine === undefined ? [target] : names.filter((each) => !fine.includes(each));
      if (bad.length > 0) problems.push(`${path}: pure code may not import ${bad.join(", ")}`);
    } else if (pure && IMPURE_LIBRARIES.test(target)) {
      problems.push(`${path}: pure code may not import ${target}`);
    }
  }
  const own = test || name === "streams" ? null : STREAMS_ONLY.exec(text);
  if (own !== null) problems.push(`${path}: ${own[0]}… belongs in packages/streams`);
  const word = pure ? IMPURE_WORDS.exec(text) : null;
  if (word !== null) problems.push(`${path}: pure code may not use ${word[0]}`);
}

let files = 0;
for (const kind of ["packages", "services"] as const) {
  for (const entry of readdirSync(join(root, kind), { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    if (kind === "packages" && MAY_IMPORT[entry.name] === undefined) {
      problems.push(`packages/${entry.name}: not in the table of scripts/check-imports.ts`);
      continue;
    }
    const manifest: unknown = JSON.parse(
      readFileSync(join(root, kind, entry.name, "package.json"), "utf8"),
    );
    const sections = manifest as Record<string, Record<string, string> | undefined>; // package.json's shape
    const declared = new Set([
      ...Object.keys(sections.dependencies ?? {}),
      ...Object.keys(sections.devDependencies ?? {}),
    ]);
    for (const file of sourcesBelow(join(root, kind, entry.name, "src"))) {
      files += 1;
      checkFile(kind, entry.name, declared, file);
    }
  }
}
if (files === 0) problems.push("no source files found: the check looked at nothing");
process.stdout.write(`${problems.map((line) => `${line}\n`).join("")}`);
process.stdout.write(`import rules: ${files} files, ${problems.length} problems\n`);
process.exit(problems.length === 0 ? 0 : 1);
