import { expect, it } from "vitest";
import { readPage } from "../../support/docs/pages.ts";
import { missingPrerequisites } from "./prerequisites.ts";
import { DENIED_PORT, documented, HOST, Site } from "./site.ts";

const [, CLOUD_CONFIG] = /```yaml lifecycle=cloud-init\n(.*?)```/s.exec(
  readPage("docs/setup/host-lifecycle.md"),
);

/** Stands for the network's manager, which takes the link down at a shutdown. */
const NETWORKING = `cat >/etc/systemd/system/networking.service <<'END'
[Unit]
DefaultDependencies=no
Wants=network.target
After=network-pre.target
Before=network.target shutdown.target
Conflicts=shutdown.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip link set eth0 up
ExecStop=ip link set eth0 down
[Install]
WantedBy=multi-user.target
END
systemctl enable --now networking`;

/** A first boot from a local seed, without the modules that touch disks, users or the network. */
const RUN_CLOUD_INIT = `cat >/etc/cloud/cloud.cfg.d/99-test.cfg <<'END'
datasource_list: [NoCloud]
datasource: { NoCloud: { fs_label: null } }
network: { config: disabled }
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
END
cloud-init schema --config-file user-data
echo 'instance-id: web-1' >meta-data
install -D -t /var/lib/cloud/seed/nocloud user-data meta-data
cloud-init init
for mode in config final; do cloud-init modules --mode $mode; done
systemctl is-enabled ringwall-agent`;

it.skipIf(missingPrerequisites({ "cloud-init": "cloud-init", jq: "jq" }).length > 0)(
  "docs/setup/host-lifecycle.md: a host joins by cloud-init, leaves at a shutdown, and is retired",
  { timeout: 900_000 },
  async () => {
    await using site = await Site.start();
    const { server, host } = site;
    await site.install();
    await server.waitFor("ringwall status");
    await server.run(documented("install=policy").replace(/^ringwall label .*$/m, ""));
    await server.run(documented("lifecycle=token"));
    const token = (await server.run("cat web.token")).trim();
    await host.run(NETWORKING);
    await host.run(`cat >user-data <<'END'\n${CLOUD_CONFIG.replace("TOKEN", token)}END`);
    await host.run(RUN_CLOUD_INIT);
    const untilSynced = () =>
      server.waitFor("ringwall get workloads | grep -E 'web-1.*enforced.*SYNCED'");
    await untilSynced();
    await site.expectEnforced();

    await host.run("systemctl restart ringwall-agent ringwall-shutdown");
    await untilSynced();
    expect(await server.run("ringwall audit | grep -c agent.join")).toBe("1\n");

    await host.attempt("systemctl start --no-block poweroff.target");
    await server.waitFor("ringwall get workloads --json | jq -e '.workloads == []'");
    await server.run("ringwall status --check");
    await host.reboot();
    await untilSynced();
    await site.expectEnforced();

    await host.run("systemctl stop ringwall-agent");
    expect(await server.waitFor(documented("lifecycle=retire"))).toContain("NATS refuses");
    await host.run("systemctl start ringwall-agent");
    await host.waitFor("journalctl -u ringwall-agent | grep 'refuses the credentials'");
    const probe = `timeout 1 bash -c 'cat </dev/tcp/${HOST}/${DENIED_PORT}'`;
    expect((await server.attempt(probe)).code).toBe(124);
  },
);
