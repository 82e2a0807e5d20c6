/**
 * `npm run release` builds all release artifacts into dist/release: the npm package, the host packages
 * (.deb, .rpm, tarball), the libraries, the Helm chart, a bill of materials and their SHA-256 sums.
 */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { providePinnedNatsServerIn } from "../packages/base/installation/src/tools/nats-server.mjs";
import { bundlePrograms } from "./release/bundles.ts";
import { packForHosts } from "./release/host-packages.ts";
import { packLibraries } from "./release/libraries.ts";
import { packCommand } from "./release/npm-package.ts";
import { describeRuntimes, unpinnedWarnings } from "./release/runtimes.ts";
import { billOfMaterials } from "./release/sbom.ts";
import { provideShippedNode } from "./release/shipped-node.ts";
import { VERSION as version } from "./versions.ts";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const out = join(root, "dist", "release");
const report = (text: string): void => void process.stderr.write(`${text}\n`);
const nats = await providePinnedNatsServerIn(join(root, ".tools"), process.env, report);
const node = await provideShippedNode(join(root, ".tools"), report);
const runtimes = describeRuntimes(nats.version, node.version);
const programs = mkdtempSync(join(tmpdir(), "ringwall-release-"));

rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
try {
  const bundles = await bundlePrograms(root, programs);
  packCommand(root, programs, version, out);
  const npmPackage = join(out, `ringwall-${version}.tgz`);
  const scratch = join(programs, "hosts");
  const notes = await packForHosts({
    root,
    version,
    npmPackage,
    natsServer: nats.path,
    node: node.path,
    scratch,
    out,
  });
  for (const note of notes) report(note);
  await packLibraries(join(programs, "libraries"), out);
  // A packaged chart is a tarball of its folder. `helm package` would give it the npm package's name.
  const chart = join(out, `ringwall-chart-${version}.tgz`);
  execFileSync("tar", ["-czf", chart, "-C", join(root, "deploy/helm"), "ringwall"]);
  const bill = JSON.stringify(billOfMaterials(root, version, bundles, runtimes), null, 2);
  writeFileSync(join(out, "ringwall.cdx.json"), `${bill}\n`);
} finally {
  rmSync(programs, { recursive: true, force: true });
}
const sums = readdirSync(out)
  .sort()
  .map((file) => `${hash("sha256", readFileSync(join(out, file)), "hex")}  ${file}\n`);
writeFileSync(join(out, "SHA256SUMS"), sums.join(""));
process.stdout.write(sums.join(""));
for (const warning of unpinnedWarnings(runtimes)) report(warning);
