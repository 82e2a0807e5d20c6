// Upgrades a host whose agent of 0.8.0 enforces a policy with the help of Perl.
import { execFileSync } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { bundlePrograms } from "../../../scripts/release/bundles.ts";
import { PREVIOUS_COMMIT, unpackRelease } from "../compatibility/released-agent/unpack-release.ts";
import type { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, REMOVE_PERL_AND_CONNTRACK, Site } from "./site.ts";

const LIST_PROCESSES = `for pid in $(cat /sys/fs/cgroup/system.slice/ringwall-agent.service/cgroup.procs); do
  cat /proc/$pid/comm || true; done`;

/** Builds /root/old.deb from today's package, with the programs of 0.8.0 and without koffi. */
async function buildOldPackage(host: Machine): Promise<void> {
  const root = await unpackRelease(PREVIOUS_COMMIT);
  try {
    await bundlePrograms(root, join(root, "programs"), ["agent", "ringwall"]);
    execFileSync("cp", ["-r", join(root, "programs"), host.path("root")]);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
  await host.run(`dpkg-deb --raw-extract ringwall-agent_*.deb old
    rm old/opt/ringwall/{koffi*,*.mjs}
    install -m644 programs/*.mjs old/opt/ringwall
    sed -i 's/^Version: .*/Version: 0.8.0-1/' old/DEBIAN/control
    dpkg-deb -Znone --build old old.deb; rm -r old`);
}

it.skipIf(missingPrerequisites().length > 0)(
  "a host keeps enforcing when it upgrades from 0.8.0, and then needs neither Perl nor conntrack",
  async () => {
    await using site = await Site.start();
    const { server, host } = site;
    const enforce = () => server.run(`${documented("install=enforce").trim()} --override probes`);
    await buildOldPackage(host);
    await host.run("dpkg --install old.deb");
    for (const step of ["deb", "init", "start"]) await server.run(documented(`install=${step}`));
    await site.handOverToken();
    await host.run(documented("install=join"));
    await server.waitFor("ringwall get workloads web-1");
    for (const step of ["policy", "simulate"]) await server.run(documented(`install=${step}`));
    await enforce();
    await site.expectEnforced();
    await host.waitFor(`${LIST_PROCESSES} | grep -x perl`);

    expect(await host.run(documented("install=deb"))).toContain("1 upgraded");
    await site.expectEnforced();
    expect(await host.run(LIST_PROCESSES)).not.toContain("perl");
    await host.run(`${REMOVE_PERL_AND_CONNTRACK}; systemctl restart ringwall-agent`);
    await server.waitFor(documented("install=simulate"));
    await site.expectOpen(DENIED_PORT);
    await enforce();
    await site.expectEnforced();
  },
);
