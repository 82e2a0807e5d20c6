// Upgrades a host whose agent of 0.8.0 enforces a policy with the help of Perl.
import { expect, it } from "vitest";
import { enforce, enforceWithOldAgent } from "./old-package.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, REMOVE_PERL_AND_CONNTRACK, Site } from "./site.ts";

const LIST_PROCESSES = `for pid in $(cat /sys/fs/cgroup/system.slice/ringwall-agent.service/cgroup.procs); do
  cat /proc/$pid/comm || true; done`;

it.skipIf(missingPrerequisites().length > 0)(
  "a host keeps enforcing when it upgrades from 0.8.0, and then needs neither Perl nor conntrack",
  async () => {
    await using site = await Site.start();
    const { server, host } = site;
    await enforceWithOldAgent(site);
    await host.waitFor(`${LIST_PROCESSES} | grep -x perl`);

    expect(await host.run(documented("install=deb"))).toContain("1 upgraded");
    await site.expectEnforced();
    expect(await host.run(LIST_PROCESSES)).not.toContain("perl");
    await host.run(`${REMOVE_PERL_AND_CONNTRACK}; systemctl restart ringwall-agent`);
    await server.waitFor(documented("install=simulate"));
    await site.expectOpen(DENIED_PORT);
    await enforce(site);
    await site.expectEnforced();
  },
);
