// Upgrades a host whose agent of 0.8.0 enforces a policy with the help of Perl, and a server of that release.
import { expect, it } from "vitest";
import { enforce, enforceWithOldAgent } from "./old-package.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, HOST, REMOVE_PERL_AND_CONNTRACK, SERVER, Site } from "./site.ts";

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

it.skipIf(missingPrerequisites().length > 0)(
  "doctor names a stored `ports: []`, and the upgrade ends only what that had allowed",
  async () => {
    await using site = await Site.start();
    const { server, host } = site;
    await enforceWithOldAgent(site, true);
    const rule = `{ peers: [{ cidr: ${SERVER}/32 }], entries: [{ protocol: tcp, ports: [] }] }`;
    await server.run(`echo '{ kind: Ruleset, name: empty, scope: role=web, rules: [${rule}] }' |
      ringwall apply -f - --wait`);
    await site.expectOpen(DENIED_PORT);
    await server.run(`systemd-run -u calls -p StandardOutput=file:/root/calls \\
      bash -c 'while sleep 0.1; do timeout 20 cat </dev/tcp/${HOST}/443 || echo failed; done'`);

    await server.run(documented("install=deb"));
    const { output } = await server.attempt("ringwall doctor");
    expect(output).toMatch(/✗ empty port lists .*ruleset\s+empty/s);
    await server.run(`ringwall keys init /etc/ringwall-server/keys --url nats://${SERVER}:4222
      ringwall keys apply /etc/ringwall-server/keys
      systemctl restart ringwall-control-plane`);
    await server.waitFor("ringwall topology apply");
    await host.run(documented("install=deb"));
    await server.waitFor(`ringwall get workloads web-1 --json | grep '"fallback"'`);
    await server.waitFor("ringwall get workloads web-1 | grep SYNCED");
    await site.expectEnforced();
    await server.run("systemctl stop calls; grep -q hello calls && ! grep failed calls");
  },
);
