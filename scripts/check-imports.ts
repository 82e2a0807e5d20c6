// Enforces the architecture's layering: which groups of packages may import which, and what pure code
// may use. A package's folder decides its group. An argument names another checkout to check.
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { packageFolders } from "./workspace.ts";

const root = resolve(process.argv[2] ?? dirname(import.meta.dirname));

/** The packages directly in packages/. Every other group has the name of its folder. */
const PUBLISHED = "published";

/**
 * The groups that each group may import. A package must also name each import in its package.json,
 * and Turborepo refuses a cycle among those.
 */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  [PUBLISHED]: [PUBLISHED],
  base: ["base"],
  model: [PUBLISHED, "base", "model"],
  runtime: [PUBLISHED, "base", "model", "runtime"],
  // Not `model`: a host applies its policy, and never evaluates a document or a selector.
  host: [PUBLISHED, "base", "runtime", "host"],
  operator: [PUBLISHED, "base", "model", "runtime", "host", "operator"],
  services: [PUBLISHED, "base", "model", "runtime", "host"],
  testing: [PUBLISHED, "base", "model", "runtime", "testing"],
};

/** The only service that may import other services, because it runs them in one process. */
const WHOLE = "services/control-plane";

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
  "problems",
  "config-tree",
  "declared",
  "client",
]);
/** The I/O that pure packages are allowed: file system access, programs and the browser's socket. */
const EDGE = /\/(declared\/src\/fs\/|client\/src\/socket\/|basics\/src\/run-program)/;
/** In services everything is a pure reducer but the entry point and the adapters. */
const SERVICE_EDGE = /^services\/[^/]+\/src\/(main\.ts|edge\/|kubernetes\/)/;

const PURE_BUILTINS: Readonly<Record<string, readonly string[]>> = {
  "node:crypto": ["createHash", "hash"],
  "node:buffer": ["Buffer", "isUtf8"],
  "node:zlib": ["zstdCompressSync", "zstdDecompressSync"],
};
const IMPURE_WORDS =
  /\b(Date\.now|new Date\(\)|Math\.random|performance\.now|setTimeout|setInterval|setImmediate|process\.(env|stdout|stderr|hrtime|argv|cwd)|console\.|(?<![.#\w])fetch\(|crypto\.randomUUID|randomBytes|systemClock)/;
const IMPURE_LIBRARIES = /^(@nats-io\/|pino|@opentelemetry\/|prom-client)/;

/** Only the package `streams` may decode stored records or define the ordering of inputs. */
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

interface Manifest {
  readonly name: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** A package or a service. */
interface Package {
  /** Relative to the checkout. */
  readonly folder: string;
  readonly group: string;
  readonly manifest: Manifest;
}

function readPackage(folder: string): Package {
  const parent = dirname(folder);
  return {
    folder,
    group: parent === "packages" ? PUBLISHED : basename(parent),
    manifest: JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8")),
  };
}

const packages = packageFolders(root).map(readPackage);

function findPlacementProblem({ group, manifest }: Package): string | undefined {
  if (MAY_IMPORT[group] === undefined) return `scripts/check-imports.ts has no group "${group}"`;
  const isPublished = manifest.scripts?.prepack !== undefined;
  if (isPublished === (group === PUBLISHED)) return undefined;
  return "the published libraries belong directly in packages/, and all others in a group";
}

function findWorkspaceProblem(own: Package, target: string, isTest: boolean): string | undefined {
  if (target.includes("/src/")) return `"${target}" reaches into another package's src`;
  const name = target.split("/", 2).join("/");
  const other = packages.find(({ manifest }) => manifest.name === name);
  if (other === undefined) return `${name} does not exist`;
  if (other === own) return undefined;
  const groups = [
    ...(MAY_IMPORT[own.group] ?? []),
    ...(isTest ? ["testing"] : []),
    ...(own.folder === WHOLE ? ["services"] : []),
  ];
  if (!groups.includes(other.group)) return `${own.group} may not import ${other.folder}`;
  const { dependencies, devDependencies } = own.manifest;
  const declared = { ...dependencies, ...(isTest && devDependencies) };
  return name in declared ? undefined : `${name} is no dependency in ${own.folder}/package.json`;
}

function findRelativeProblem(
  { folder }: Package,
  file: string,
  target: string,
): string | undefined {
  const path = relative(join(root, folder), resolve(dirname(file), target));
  if (path.startsWith("src/") || path === "package.json") return undefined;
  return `"${target}" leaves the package; import the other package's public API`;
}

function findImpureImport({ target, names }: Import): string | undefined {
  if (IMPURE_LIBRARIES.test(target)) return `pure code may not import ${target}`;
  if (!target.startsWith("node:")) return undefined;
  const fine = PURE_BUILTINS[target];
  const bad = fine === undefined ? [target] : names.filter((each) => !fine.includes(each));
  return bad.length === 0 ? undefined : `pure code may not import ${bad.join(", ")}`;
}

function mustBePure({ folder, group }: Package, path: string): boolean {
  if (group === "services") return folder !== "services/agent" && !SERVICE_EDGE.test(path);
  return PURE.has(basename(folder)) && !EDGE.test(path);
}

function findFileProblems(own: Package, file: string): string[] {
  const path = relative(root, file);
  const isTest = /\.test\.ts$|\/testing\//.test(relative(own.folder, path));
  const isPure = !isTest && mustBePure(own, path);
  const text = withoutComments(readFileSync(file, "utf8"));
  const problems = importsOf(text).map((each) => {
    const { target } = each;
    if (target.startsWith(".")) return findRelativeProblem(own, file, target);
    if (target.startsWith("@ringwall/")) return findWorkspaceProblem(own, target, isTest);
    return isPure ? findImpureImport(each) : undefined;
  });
  const decoding = isTest || basename(own.folder) === "streams" ? null : STREAMS_ONLY.exec(text);
  if (decoding !== null) problems.push(`${decoding[0]}… belongs in packages/runtime/streams`);
  const word = isPure ? IMPURE_WORDS.exec(text) : null;
  if (word !== null) problems.push(`pure code may not use ${word[0]}`);
  return problems.filter((each) => each !== undefined).map((each) => `${path}: ${each}`);
}

const problems: string[] = [];
let files = 0;
for (const own of packages) {
  const misplaced = findPlacementProblem(own);
  if (misplaced !== undefined) problems.push(`${own.folder}: ${misplaced}`);
  for (const file of sourcesBelow(join(root, own.folder, "src"))) {
    files += 1;
    problems.push(...findFileProblems(own, file));
  }
}
if (files === 0) problems.push("no source files found: the check looked at nothing");
process.stdout.write(`${problems.map((line) => `${line}\n`).join("")}`);
process.stdout.write(`import rules: ${files} files, ${problems.length} problems\n`);
process.exit(problems.length === 0 ? 0 : 1);
