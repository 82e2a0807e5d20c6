// Checks the release's sums, and the versions in its host packages and its bill of materials.
import assert from "node:assert/strict";
import { globSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "vitest";
import { VERSION } from "../../../../scripts/versions.ts";
import { RELEASE } from "../release.ts";
import { run } from "../run-program.ts";

interface Bill {
  readonly components: readonly { readonly name: string; readonly version: string }[];
}

const folder = mkdtempSync(join(tmpdir(), "ringwall-hosts-"));

it("the release matches its SHA-256 sums", () => {
  run("sha256sum", ["--check", "--strict", "SHA256SUMS"], RELEASE);
});

it("every archive has the release's version in its name", () => {
  const others = globSync("*", { cwd: RELEASE }).filter((file) => !file.includes(VERSION));
  assert.deepEqual(others.sort(), ["SHA256SUMS", "ringwall.cdx.json"]);
});

it("the bill of materials lists the packed nats-server and Node", () => {
  const tarball = join(RELEASE, `ringwall-${VERSION}-linux-${process.arch}.tar.gz`);
  run("tar", ["-xzf", tarball, "--strip-components=1"], folder);
  const bill: Bill = JSON.parse(readFileSync(join(RELEASE, "ringwall.cdx.json"), "utf8"));
  for (const [name, path] of Object.entries({
    "nats-server": "bin/nats-server",
    node: "node/bin/node",
  })) {
    const packed = /\d+\.\d+\.\d+/.exec(run(join(folder, path), ["--version"], folder))?.[0];
    const listed = bill.components.filter((each) => each.name === name);
    assert.deepEqual(
      listed.map(({ version }) => version),
      [packed],
    );
  }
});
