import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { createContext, runInContext } from "node:vm";
import { build } from "esbuild";
import { libraryFolders } from "../../../scripts/release/libraries.ts";
import { IS_FULL_TIER } from "../../support/tier.ts";
import { check, oldestNode, ROOT, run, VERSION } from "./checks.ts";
import { type Example, readExamples, runExample } from "./examples.ts";
import { RELEASE } from "./release.ts";

const BIN = join(ROOT, "node_modules", ".bin");
/** Libraries that do not run in a browser, because they use Node for SHA-256 and hex encoding. */
const NODE_ONLY = new Set(["rendered", "wire"]);
/** Passes branded strings, enums and messages between `wire` and the copies of it in other libraries. */
const MIXED_TYPES = `
import { create } from "@bufbuild/protobuf";
import { readRow } from "@ringwall/endpointmeta";
import { bodyDigest, canonical } from "@ringwall/rendered";
import * as wire from "@ringwall/wire";
const policy: wire.WorkloadPolicy = canonical(create(wire.WorkloadPolicySchema));
export const digest: wire.BodyDigest = bodyDigest(canonical(policy));
// @ts-expect-error A digest is not a workload id.
export const id: wire.WorkloadId = bodyDigest(canonical(policy));
export const service: wire.ServiceKeyText | undefined = readRow("shop/web", {})?.service;
`;

/** Installs each library on its own into an empty project under `folder`, and uses it there. */
export async function checkLibraries(folder: string): Promise<void> {
  const nodes = [oldestNode(), process.execPath];
  const names = libraryFolders().map((each) => basename(each));
  for (const name of names) await checkLibrary(name, join(folder, name), nodes);
  await check("wire: has the .proto files, and they compile", () => {
    const [packed, source] = [join(folder, "wire/node_modules/@ringwall/wire"), ROOT].map((root) =>
      readdirSync(join(root, "proto/ringwall/v1")),
    );
    assert.deepEqual(packed, source);
    run(join(BIN, "buf"), ["build", "wire/node_modules/@ringwall/wire/proto"], folder);
  });
  await check("separately installed libraries accept each other's types", () => {
    const project = createProject(join(folder, "together"));
    install(project, names);
    writeFileSync(join(project, "mixed.ts"), MIXED_TYPES);
    checkTypes(project, ["mixed.ts"]);
  });
}

async function checkLibrary(
  name: string,
  project: string,
  nodes: readonly string[],
): Promise<void> {
  createProject(project);
  if (IS_FULL_TIER) {
    await check(`${name}: publint and attw accept the tarball`, () => {
      run(join(BIN, "publint"), ["run", tarball(name), "--strict"], project);
      run(join(BIN, "attw"), [tarball(name), "--profile", "esm-only"], project);
    });
  }
  const installed = await check(`${name}: installs on its own`, () => {
    install(project, [name]);
    assert.deepEqual(readdirSync(join(project, "node_modules/@ringwall")), [name]);
    const lockfile = readFileSync(join(project, "package-lock.json"), "utf8");
    assert.doesNotMatch(lockfile, /workspace:|"link": true/);
  });
  if (!installed) return;
  if (IS_FULL_TIER) {
    await check(`${name}: every entry point has its exports and types`, () =>
      checkEntryPoints(name, project, nodes),
    );
  }
  const examples = readExamples().filter((example) => example.name === name);
  await check(`${name}: the README's examples run and type-check`, async () => {
    assert.notEqual(examples.length, 0);
    for (const example of examples) {
      const imported = [...example.code.matchAll(/from "@ringwall\/([\w-]+)/g)];
      const others = imported.map(([, other = ""]) => other).filter((other) => other !== name);
      if (others.length > 0) install(project, others);
      for (const node of nodes)
        assert.deepEqual(runExample(example, project, node), example.prints);
      writeFileSync(join(project, "example.js"), example.code);
      checkTypes(project, ["example.js"]);
      if (NODE_ONLY.has(name)) continue;
      assert.notEqual((await runInBrowser(example, project)).length, 0);
    }
  });
}

/** Compares the installed exports with those of the sources, at run time and in the declarations. */
async function checkEntryPoints(
  name: string,
  project: string,
  nodes: readonly string[],
): Promise<void> {
  const source = join(ROOT, "packages", name);
  const { exports }: { exports: Record<string, string> } = JSON.parse(
    readFileSync(join(source, "package.json"), "utf8"),
  );
  for (const [subpath, file] of Object.entries(exports)) {
    const specifier = `@ringwall/${name}${subpath.slice(1)}`;
    const expected = Object.keys(await import(join(source, file)));
    const code = `console.log(Object.keys(await import("${specifier}")).join("\\n"))`;
    for (const node of nodes) {
      assert.deepEqual(runExample({ name, code, prints: [] }, project, node), expected);
    }
    writeFileSync(join(project, "entry.ts"), `export { ${expected.join()} } from "${specifier}";`);
    checkTypes(project, ["entry.ts"]);
  }
}

function tarball(name: string): string {
  return join(RELEASE, `ringwall-${name}-${VERSION}.tgz`);
}

function createProject(project: string): string {
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), '{"name":"scratch","type":"module"}\n');
  return project;
}

function install(project: string, names: readonly string[]): void {
  const quiet = ["--prefer-offline", "--no-audit", "--no-fund"];
  run("npm", ["install", ...quiet, ...names.map(tarball)], project);
}

/**
 * Bundles an example for the browser, runs it in a context that has only `console`, and returns its
 * output.
 */
async function runInBrowser({ code }: Example, project: string): Promise<string[]> {
  const stdin = { contents: code, resolveDir: project };
  const options = { bundle: true, write: false, platform: "browser", format: "iife" } as const;
  const { outputFiles } = await build({ stdin, ...options, logLevel: "silent" });
  const printed: unknown[] = [];
  const console = { log: (...values: unknown[]) => printed.push(...values) };
  runInContext(outputFiles[0]?.text ?? "", createContext({ console }));
  return printed.map(String);
}

/** Type-checks `files` and every declaration they import, with both kinds of module resolution. */
function checkTypes(project: string, files: readonly string[]): void {
  const flags = ["--allowJs", "--checkJs", "--noEmit", "--strict", "--noImplicitAny", "false"];
  const target = [
    "--target",
    "es2023",
    "--lib",
    "es2023,dom",
    "--types",
    "",
    "--skipDefaultLibCheck",
  ];
  for (const [module, resolution] of [
    ["nodenext", "nodenext"],
    ["esnext", "bundler"],
  ] as const) {
    const how = ["--module", module, "--moduleResolution", resolution];
    run(join(BIN, "tsc"), ["--ignoreConfig", ...flags, ...target, ...how, ...files], project);
  }
}
