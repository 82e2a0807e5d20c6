// Checks the release's sums, its host packages and its bill of materials.
import assert from "node:assert/strict";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it, onTestFinished } from "vitest";
import { VERSION } from "../../../../scripts/versions.ts";
import { ELF_MACHINES, readElfMachine } from "../elf.ts";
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

it("the bill of materials lists koffi and its binaries", () => {
  const bill: Bill = JSON.parse(readFileSync(join(RELEASE, "ringwall.cdx.json"), "utf8"));
  assert.deepEqual(
    bill.components.map(({ name }) => name).filter((name) => name.includes("koffi")),
    ["@koromix/koffi-linux-arm64", "@koromix/koffi-linux-x64", "koffi"],
  );
});

it.each([
  ["*.deb", 'dpkg-deb --extract "$0" .'],
  ["*.rpm", 'rpm2archive - <"$0" | tar -xz'],
  ["*-linux-*.tar.gz", 'mkdir opt && tar -xzf "$0" -C opt'],
])("%s has koffi's licence, and only the binary for its Node's processor", (pattern, unpack) => {
  const root = mkdtempSync(join(tmpdir(), "ringwall-hosts-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  run("sh", ["-c", unpack, ...globSync(join(RELEASE, pattern))], root);
  const home = join(root, "opt/ringwall");
  const binary = `koffi-${process.arch}-glibc.node`;
  assert.deepEqual(globSync("**/*.node", { cwd: home }), [binary]);
  for (const file of [binary, "node/bin/node"])
    assert.equal(readElfMachine(join(home, file)), ELF_MACHINES[process.arch]);
  assert.match(readFileSync(join(home, "NOTICE"), "utf8"), /koffi\.LEGAL\.txt/);
  assert.match(readFileSync(join(home, "koffi.LEGAL.txt"), "utf8"), /MIT License/);
});

it.each([
  ["*.deb", 'dpkg-deb --field "$0" Depends Recommends'],
  ["*.rpm", 'rpm --query --requires --recommends --package "$0"'],
])("%s asks for neither Perl nor conntrack", (pattern, query) => {
  const dependencies = run("sh", ["-c", query, ...globSync(join(RELEASE, pattern))], folder);
  assert.match(dependencies, /nftables/);
  assert.doesNotMatch(dependencies, /perl|conntrack/);
});
