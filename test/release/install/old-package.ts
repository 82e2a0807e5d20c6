import { execFileSync } from "node:child_process";
import { copyFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { bundlePrograms } from "../../../scripts/release/bundles.ts";
import {
  acceptEmptyLists,
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../compatibility/released-agent/unpack-release.ts";
import type { Machine } from "./machine.ts";
import { documented, type Site } from "./site.ts";

/** Builds /root/old.deb from today's package, with the programs and the settings of 0.8.0 and without koffi. */
async function buildOldPackage(host: Machine, withServices: boolean): Promise<void> {
  const root = await unpackRelease(PREVIOUS_COMMIT);
  try {
    if (withServices) await acceptEmptyLists(root);
    const programs = ["agent", "ringwall", ...(withServices ? ["control-plane"] : [])];
    await bundlePrograms(root, join(root, "programs"), programs);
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

/**
 * Follows the guide with an agent of 0.8.0, until the host is enforced. The control plane is today's, or with
 * `hasOldServer` one of 0.8.0 that accepts `ports: []`.
 */
export async function enforceWithOldAgent(site: Site, hasOldServer = false): Promise<void> {
  const { server, host } = site;
  await buildOldPackage(host, hasOldServer);
  await host.run("dpkg --install old.deb");
  if (hasOldServer) await copyFile(host.path("root/old.deb"), server.path("root/old.deb"));
  await server.run(hasOldServer ? "dpkg --install old.deb" : documented("install=deb"));
  for (const step of ["init", "start"]) await server.run(documented(`install=${step}`));
  await site.handOverToken();
  await host.run(documented("install=join"));
  await server.waitFor("ringwall get workloads web-1");
  for (const step of ["policy", "simulate"]) await server.run(documented(`install=${step}`));
  await enforce(site);
  await site.expectEnforced();
}
