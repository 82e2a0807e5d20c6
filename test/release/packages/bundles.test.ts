/** How a bundle finds koffi's binary, also from the workers and child processes that it embeds. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { afterAll, it } from "vitest";
import { programPlugins } from "../../../scripts/release/bundles.ts";
import { keepOnlyKoffiFor } from "../../../scripts/release/koffi.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { ELF_MACHINES, readElfMachine } from "./elf.ts";

const scratch = mkdtempSync(join(tmpdir(), "ringwall-bundles-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const CALL_LIBC = `
  import { loadKoffi } from ${JSON.stringify(join(ROOT, "packages/host/netlink/src/load-koffi.ts"))};
  process.stdout.write(String(loadKoffi().load(null).func("int abs(int)")(-7)));`;

/** Bundles `main.ts` among `sources`, and returns the bundle's folder. */
async function bundle(sources: Readonly<Record<string, string>>): Promise<string> {
  const folder = mkdtempSync(join(scratch, "sources-"));
  for (const [name, text] of Object.entries(sources)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const out = join(folder, "out");
  await build({
    entryPoints: [join(folder, "main.ts")],
    outfile: join(out, "main.mjs"),
    bundle: true,
    platform: "node",
    format: "esm",
    plugins: programPlugins(ROOT, out),
  });
  return out;
}

it("a child process of a worker loads koffi from the folder that the program was moved to", async () => {
  const built = await bundle({
    "main.ts": `
      import { Worker } from "node:worker_threads";
      import { workerSource } from "./thread/worker-source.ts";
      new Worker(workerSource(), { eval: true });`,
    "thread/worker-source.ts": "",
    "thread/main.ts": `
      import { execFileSync } from "node:child_process";
      import { workerSource } from "../child/worker-source.ts";
      process.stdout.write(execFileSync(process.execPath, ["-"], { input: workerSource() }));`,
    "child/worker-source.ts": "",
    "child/main.ts": CALL_LIBC,
  });
  const moved = join(scratch, `a "moved" folder's #1`);
  renameSync(built, moved);
  const output = execFileSync(process.execPath, [join(moved, "main.mjs")], { encoding: "utf8" });
  assert.equal(output, "7");
});

it("a bundle that does not use koffi gets none of its files", async () => {
  assert.deepEqual(readdirSync(await bundle({ "main.ts": "" })), ["main.mjs"]);
});

it.each(["x64", "arm64"] as const)(
  "a package for %s keeps only its own binary",
  async (processor) => {
    const folder = await bundle({ "main.ts": CALL_LIBC });
    keepOnlyKoffiFor(processor, folder);
    const binary = `koffi-${processor}-glibc.node`;
    assert.deepEqual(readdirSync(folder).sort(), [binary, "koffi.LEGAL.txt", "main.mjs"]);
    assert.equal(readElfMachine(join(folder, binary)), ELF_MACHINES[processor]);
  },
);
