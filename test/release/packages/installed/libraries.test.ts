// Installs each library on its own into an empty project, and uses it there.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { createContext, runInContext } from "node:vm";
import { build } from "esbuild";
import { beforeAll, describe, it } from "vitest";
import { libraryFolders } from "../../../../scripts/release/libraries.ts";
import { VERSION } from "../../../../scripts/versions.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { type Example, readExamples, runExample } from "../examples.ts";
import { RELEASE } from "../release.ts";
import { run } from "../run-program.ts";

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

const folder = mkdtempSync(join(tmpdir(), "ringwall-libraries-"));
const names = libraryFolders().map((each) => basename(each));

for (const name of names) {
  describe(name, () => {
    const project = join(folder, name);
    beforeAll(() => {
      createProject(project);
    });

    it("publint and attw accept the tarball", () => {
      run(join(BIN, "publint"), ["run", tarball(name), "--strict"], project);
      run(join(BIN, "attw"), [tarball(name), "--profile", "esm-only"], project);
    });

    it("installs on its own", () => {
      install(project, [name]);
      assert.deepEqual(readdirSync(join(project, "node_modules/@ringwall")), [name]);
      const lockfile = readFileSync(join(project, "package-lock.json"), "utf8");
      assert.doesNotMatch(lockfile, /workspace:|"link": true/);
    });

    it("every entry point has its exports and types", () => checkEntryPoints(name, project));

    it("the README's examples run and type-check", async () => {
      const examples = readExamples().filter((example) => example.name === name);
      assert.notEqual(examples.length, 0);
      for (const example of examples) {
        const imported = [...example.code.matchAll(/from "@ringwall\/([\w-]+)/g)];
        const others = imported.map(([, other = ""]) => other).filter((other) => other !== name);
        if (others.length > 0) install(project, others);
        assert.deepEqual(runExample(example, project), example.prints);
        writeFileSync(join(project, "example.js"), example.code);
        checkTypes(project, ["example.js"]);
        if (NODE_ONLY.has(name)) continue;
        assert.notEqual((await runInBrowser(example, project)).length, 0);
      }
    });
  });
}

it("wire has the .proto files, and they compile", () => {
  const [packed, source] = [join(folder, "wire/node_modules/@ringwall/wire"), ROOT].map((root) =>
    readdirSync(join(root, "proto/ringwall/v1")),
  );
  assert.deepEqual(packed, source);
  run(join(BIN, "buf"), ["build", "wire/node_modules/@ringwall/wire/proto"], folder);
});

it("separately installed libraries accept each other's types", () => {
  const project = createProject(join(folder, "together"));
  install(project, names);
  writeFileSync(join(project, "mixed.ts"), MIXED_TYPES);
  checkTypes(project, ["mixed.ts"]);
});

/** Compares the installed exports with those of the sources, at run time and in the declarations. */
async function checkEntryPoints(name: string, project: string): Promise<void> {
  const source = join(ROOT, "packages", name);
  const { exports }: { exports: Record<string, string> } = JSON.parse(
    readFileSync(join(source, "package.json"), "utf8"),
  );
  for (const [subpath, file] of Object.entries(exports)) {
    const specifier = `@ringwall/${name}${subpath.slice(1)}`;
    // Node sorts the keys of a module, but Vitest does not.
    const expected = Object.keys(await import(join(source, file))).sort();
    const code = `console.log(Object.keys(await import("${specifier}")).join("\\n"))`;
    assert.deepEqual(runExample({ name, code, prints: [] }, project), expected);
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
    "es2024",
    "--lib",
    "es2024,dom",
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
