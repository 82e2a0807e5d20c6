import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../support/vitest/chained.ts";
import type { Machine } from "./machine.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { documented, SERVER, Site } from "./site.ts";

const UNITS = "/etc/systemd/system";
const SETTINGS = "/etc/ringwall/agent.env";
const JOURNALS = "/var/lib/ringwall-control-plane";
const NAME = "api.shop.ringwall.internal";
const JOURNAL = "journalctl --sync; journalctl --no-pager";
/** This machine may have the real cloud-init's SysV script, which only a Perl program can enable. */
const SYSTEMCTL = "SYSTEMCTL_SKIP_SYSV=1 systemctl";

/** Stand-ins for cloud-init's network stage, with the order that it has on each distribution. */
const CLOUD_INITS = [
  { system: "RHEL", unit: "cloud-init", order: "", callerOrder: "" },
  {
    system: "Debian",
    unit: "cloud-init-network",
    order: "DefaultDependencies=no\nBefore=sysinit.target",
    callerOrder: "DefaultDependencies=no\nBefore=sysinit.target",
  },
];

let site: Site;
let server: Machine;
let host: Machine;

function addBootUnit(name: string, order: string, command: string): Promise<string> {
  return host.run(`cat >${UNITS}/${name}.service <<'END'
[Unit]
${order}
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=${command}
[Install]
WantedBy=multi-user.target
END
    ${SYSTEMCTL} enable ${name}`);
}

async function doctor(): Promise<{ code: number | null; output: string }> {
  const { code, output } = await host.attempt("ringwall doctor --host");
  return { code, output: output.replaceAll(/\s+/g, " ") };
}

describe.skipIf(missingPrerequisites().length > 0)("the packaged units", () => {
  chained();

  beforeAll(async () => {
    site = await Site.start();
    ({ server, host } = site);
    await site.install();
    await site.handOverToken();
  });

  afterAll(() => site?.[Symbol.asyncDispose]());

  it("systemd moves no state directory when the agent first starts after `agent join`", async () => {
    expect((await doctor()).output).not.toContain("ringwall-agent");
    await host.run(documented("install=join"));
    await server.run(documented("install=policy"));
    await host.waitFor("ringwall agent status | grep 'in force  the stored policy'");
    expect(await host.run(JOURNAL)).not.toContain("migrating");
    expect(await host.run("stat -c %a /var/lib/private")).toBe("700\n");
    expect((await doctor()).output).toContain("✓ agent ringwall-agent is running");
  });

  it("doctor fails while the enabled agent is stopped", async () => {
    await host.run("systemctl stop ringwall-agent");
    expect(await doctor()).toEqual({
      code: 6,
      output: expect.stringContaining("✗ agent ringwall-agent is not running"),
    });
  });

  it("doctor fails while the agent keeps restarting, and names the files that it cannot read", async () => {
    await host.run(`echo 'endpoint.aether.io/port="80"' >api.annotations
      echo tcp/22 | install -m600 /dev/stdin /etc/ringwall/accept
      sed -i 's#^RINGWALL_ANNOTATIONS=$#&/root/api.annotations#; s#^RINGWALL_ALWAYS_SEND=$#&/etc/missing#
        s#^RINGWALL_ALWAYS_ACCEPT=.*#RINGWALL_ALWAYS_ACCEPT=/etc/ringwall/accept#' ${SETTINGS}
      systemctl start ringwall-agent`);
    await host.waitFor("test $(systemctl show --value -p NRestarts ringwall-agent) -ge 2");
    const { code, output } = await doctor();
    expect(code).toBe(6);
    expect(output).toContain("✗ agent ringwall-agent keeps restarting");
    expect(output).toContain("can't read /root/api.annotations");
    expect(output).toContain("can't read /etc/ringwall/accept");
    expect(output).toContain("/etc/missing does not exist");
  });

  it("doctor passes once the files are in /etc/ringwall, also if only the unit's group may read one", async () => {
    await host.run(`systemctl stop ringwall-agent
      install -m644 api.annotations /etc/ringwall
      chgrp adm /etc/ringwall/accept; chmod 640 /etc/ringwall/accept
      printf '[Service]\\nSupplementaryGroups=adm\\n' |
        install -D -m644 /dev/stdin ${UNITS}/ringwall-agent.service.d/group.conf
      sed -i 's#=/root/#=/etc/ringwall/#; s#=/etc/missing#=#' ${SETTINGS}
      systemctl daemon-reload; systemctl reset-failed ringwall-agent; systemctl start ringwall-agent`);
    expect(await doctor()).toEqual({
      code: 0,
      output: expect.stringContaining("✓ agent's files it can read"),
    });
  });

  it("the follower reads an engine from its sandbox, and the running agent reads each new list", async () => {
    const startEngine = (container: string) =>
      `systemd-run --unit engine /opt/ringwall/node/bin/node /root/stand-in-engine.mjs ${container}`;
    const status = "curl -sS http://127.0.0.1:9300/status";
    host.upload(join(import.meta.dirname, "stand-in-engine.mjs"));
    await host.run(`printf 'RINGWALL_HTTP_HOST=127.0.0.1\\nRINGWALL_HTTP_PORT=9300\\n' >>${SETTINGS}
      systemctl restart ringwall-agent; ${startEngine("shop-web-1")}`);
    await host.waitFor(`${status} | grep '"followed":false'`);
    await host.run("systemctl enable --now ringwall-containers");
    await host.waitFor(`${status} | grep shop-web-1`);
    const follower = "systemctl show --value ringwall-containers -p";
    const privileges = await host.run(`cat /proc/$(${follower} MainPID)/status`);
    expect(privileges).toMatch(/^CapEff:\t0+$/m);
    expect(privileges).toMatch(/^Seccomp:\t2$/m);
    expect(await host.run(`${follower} NRestarts`)).toBe("0\n");
    expect((await doctor()).output).toContain("✓ follower ringwall-containers is running");

    // systemd deletes the list's directory, and the next follower gets a new one.
    await host.run("systemctl stop ringwall-containers engine");
    await host.waitFor(`${status} | grep '"followed":false'`);
    expect((await doctor()).output).toContain("✗ follower ringwall-containers is not running");
    await host.run(`${startEngine("shop-web-2")}; systemctl start ringwall-containers`);
    await host.waitFor(`${status} | grep shop-web-2`);
  });

  it.each(CLOUD_INITS)(
    "a service that waits for name lookups finds the names after cloud-init on $system has replaced /etc/hosts",
    async ({ unit, order, callerOrder }) => {
      await host.run(`ip route replace default via ${SERVER}`);
      await server.run(`echo '{ kind: Inventory, name: web-1, workload: web-1, labels: { role: web },
        outbounds: [shop/api] }' | ringwall apply -f - --wait`);
      await host.waitFor(`getent hosts ${NAME}`);
      // The pause lets a unit that does not wait for cloud-init finish first.
      await addBootUnit(unit, order, `/bin/sh -c 'sleep 3; echo 127.0.0.1 localhost >/etc/hosts'`);
      const after = `After=nss-lookup.target ${unit}.service\n${callerOrder}`;
      await addBootUnit("caller", after, `/usr/bin/getent hosts ${NAME}`);
      await host.reboot();
      await host.run(`systemctl is-active ${unit}`);
      expect(await host.run("systemctl show --value -p ActiveState caller")).toBe("active\n");
      expect(await host.run(JOURNAL)).not.toContain("ordering cycle");
      await host.run(`${SYSTEMCTL} disable ${unit} caller`);
    },
  );

  it("docs/operations/restore.md: copied journals need no move, and the control plane can read them", async () => {
    await server.run(`ringwall quarantine web-1 --wait
      systemctl disable --now ringwall-control-plane ringwall-nats
      cp -RL ${JOURNALS} journals; test -s journals/quarantines.jsonl
      rm -r ${JOURNALS} /var/lib/private/ringwall-control-plane`);
    await server.run(documented("drill=journals", { JOURNALS: "journals" }));
    await server.run(documented("install=start"));
    expect(await server.run(JOURNAL)).not.toContain("migrating");
    const rootFiles = `find ${JOURNALS}/ -user root`;
    expect(await server.run(`test -s ${JOURNALS}/quarantines.jsonl; ${rootFiles}`)).toBe("");
    await server.run(`chown root ${JOURNALS}/*; systemctl restart ringwall-control-plane`);
    expect(await server.run(rootFiles)).toBe("");
  });
});
