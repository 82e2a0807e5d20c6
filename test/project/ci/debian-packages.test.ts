/** scripts/debian-packages.sh with the real apt, sources of our choice, and an empty mirror on loopback. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../support/plane/paths.ts";

const UBUNTU = "deb ORIGIN/ubuntu/ noble main universe";
const DEBIAN = "deb ORIGIN/docker/debian bookworm stable\ndeb ORIGIN/own/debian bookworm main";

/** Opens the suite trixie. ORIGIN stands for the mirror's address. */
async function openSuite(sources: string, mirror = "") {
  const paths: unknown[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url);
    response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const folder = await mkdtemp(join(tmpdir(), "ringwall-apt-"));
  onTestFinished(() => server.close().closeAllConnections());
  onTestFinished(() => rm(folder, { recursive: true }));
  // A TCP server's address is never a string.
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await writeFile(join(folder, "sources.list"), `${sources.replaceAll("ORIGIN", origin)}\n`);
  await writeFile(join(folder, "config"), `Dir::Etc "${folder}";\n`);
  const env = {
    PATH: process.env.PATH,
    APT_CONFIG: join(folder, "config"),
    DEBIAN_MIRROR: mirror.replace("ORIGIN", origin),
  };
  const script = 'set -euo pipefail; . scripts/debian-packages.sh; open_debian_suite "$1" trixie';
  const args = ["-c", script, "bash", join(folder, "apt")];
  const stderr = await new Promise((resolve) =>
    execFile("bash", args, { cwd: ROOT, env }, (error, _, text) => resolve(error && text)),
  );
  return { firstPath: paths[0], stderr };
}

describe.skipIf(!existsSync("/usr/bin/apt-get"))("open_debian_suite", () => {
  it("says what to set on a machine without a Debian mirror", async () => {
    expect(await openSuite(UBUNTU)).toEqual({
      firstPath: undefined,
      stderr: expect.stringContaining("set DEBIAN_MIRROR"),
    });
  });

  it("asks DEBIAN_MIRROR, and fails if that lacks the suite", async () => {
    expect(await openSuite(UBUNTU, "ORIGIN/named/debian")).toEqual({
      firstPath: "/named/debian/dists/trixie/InRelease",
      stderr: expect.stringContaining("trixie"),
    });
  });

  it("asks the machine's own mirror, not a vendor's repository for Debian", async () => {
    expect((await openSuite(DEBIAN)).firstPath).toBe("/own/debian/dists/trixie/InRelease");
  });
});
