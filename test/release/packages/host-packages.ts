import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { check, run, VERSION } from "./checks.ts";
import { RELEASE } from "./release.ts";

interface Bill {
  readonly components: readonly { readonly name: string; readonly version: string }[];
}

/** Checks the versions in the host packages against the release and its bill of materials. */
export async function checkHostPackages(folder: string): Promise<void> {
  await check("every archive has the release's version in its name", () => {
    const others = globSync("*", { cwd: RELEASE }).filter((file) => !file.includes(VERSION));
    assert.deepEqual(others.sort(), ["SHA256SUMS", "ringwall.cdx.json"]);
  });
  await check("the bill of materials lists the packed nats-server and Node", () => {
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
}
