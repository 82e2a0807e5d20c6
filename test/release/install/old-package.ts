import { execFileSync } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { bundlePrograms } from "../../../scripts/release/bundles.ts";
import { PREVIOUS_COMMIT, unpackRelease } from "../compatibility/released-agent/unpack-release.ts";
import type { Machine } from "./machine.ts";
import { documented, type Site } from "./site.ts";

/** Builds /root/old.deb from today's package, with the programs and the settings of 0.8.0 and without koffi. */
async function buildOldPackage(host: Machine): Promise<void> {
  const root = await unpackRelease(PREVIOUS_COMMIT);
  try {
    await bundlePrograms(root, join(root, "programs"), ["agent", "ringwall"]);
    execFileSync("cp", ["-r", join(root, "programs"), host.path("root")]);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
  host.upload(join(import.meta.dirname, "93a5d54f-agent.env"));
  await host.run(`dpkg-deb --raw-extract ringwall-agent_*.deb old
    rm old/opt/ringwall/{koffi*,*.mjs}
    install -m644 programs/*.mjs old/opt/ringwall
    cp 93a5d54f-agent.env old/opt/ringwall/systemd/agent.env
    sed -i '/upgrade-settings/d; s/^Environment=/&RINGWALL_BACKEND=nftables /' old/usr/lib/systemd/system/ringwall-agent.service
    sed -i 's/^Version: .*/Version: 0.8.0-1/' old/DEBIAN/control
    dpkg-deb -Znone --build old old.deb; rm -r old`);
}

/** Enforces the guide's policy on the site's host. */
export function enforce({ server }: Site): Promise<string> {
  return server.run(`${documented("install=enforce").trim()} --override probes`);
}

/** Follows the guide with today's control plane and an agent of 0.8.0, until the host is enforced. */
export async function enforceWithOldAgent(site: Site): Promise<void> {
  const { server, host } = site;
  await buildOldPackage(host);
  await host.run("dpkg --install old.deb");
  for (const step of ["deb", "init", "start"]) await server.run(documented(`install=${step}`));
  await site.handOverToken();
  await host.run(documented("install=join"));
  await server.waitFor("ringwall get workloads web-1");
  for (const step of ["policy", "simulate"]) await server.run(documented(`install=${step}`));
  await enforce(site);
  await site.expectEnforced();
}
