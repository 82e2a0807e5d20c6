import { execFileSync } from "node:child_process";
import { chmodSync, copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import cli from "../../packages/operator/cli/package.json" with { type: "json" };
import { bundledFiles } from "./bundles.ts";

/** Packs the bundled programs, the console and the shop example as the npm package `ringwall`. */
export function packCommand(root: string, programs: string, version: string, out: string): void {
  const folder = join(programs, "npm");
  mkdirSync(folder);
  for (const file of bundledFiles(programs)) copyFileSync(join(programs, file), join(folder, file));
  cpSync(join(programs, "console"), join(folder, "console"), { recursive: true });
  cpSync(join(root, "examples/shop"), join(folder, "examples/shop"), { recursive: true });
  copyFileSync(join(root, "scripts/release/command.cjs"), join(folder, "command.cjs"));
  chmodSync(join(folder, "command.cjs"), 0o755);
  copyFileSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  for (const schema of ["schema.json", "estate.schema.json"]) {
    copyFileSync(join(root, "docs/reference", schema), join(folder, schema));
  }
  copyFileSync(join(root, "deploy/npm/README.md"), join(folder, "README.md"));
  const manifest = {
    name: "ringwall",
    version,
    description: "Label-based network segmentation and routing for mixed fleets",
    license: "Apache-2.0",
    bin: { ringwall: "command.cjs" },
    engines: cli.engines,
  };
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  execFileSync("npm", ["pack", "--silent", "--pack-destination", out], { cwd: folder });
}
