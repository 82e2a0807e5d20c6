/** What `doctor --host` says about a host's firewall, beside what happens to the calls within a bridge. */
import { dirname } from "node:path";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { expect, it, onTestFinished } from "vitest";
import type { EngineType } from "../../../support/kernel/container-host.ts";
import { DockerEngine, NEWEST_DOCKER } from "../../../support/kernel/docker-engine.ts";
import { NEWEST_PODMAN } from "../../../support/kernel/podman-engine.ts";
import { RINGWALL } from "../../../support/kernel/route-fleet.ts";
import { withUfw } from "../../../support/kernel/ufw.ts";
import { kernelSuite } from "../kernel-suite.ts";

const UFW = "ufw --force enable";
const NFT = `nft 'add table inet own; add chain inet own passing { type filter hook forward priority 0; policy drop; }
  add rule inet own passing ct state vmap { established : accept, invalid : drop }'`;

/** Starts a host with two containers on one network. */
async function startHost(type: EngineType) {
  const lab = await Netlab.open("fw");
  onTestFinished(() => lab[Symbol.asyncDispose]());
  const host = await lab.addHost("host", ["10.1.0.11/16"]);
  const plainSh = (script: string) =>
    runTool("ip", inNetns(host.netns, ["sh", "-ec", script]).slice(1));
  const engine = await type.start({ host, sh: plainSh });
  onTestFinished(async () => engine[Symbol.asyncDispose]());
  const directory = dirname(engine.socket);
  const sh = (script: string) => withUfw({ host, directory }, script);
  await engine.sh(`docker network create --subnet 10.20.0.0/24 apps
    docker run -d --name caller --network apps busybox httpd -f
    docker run -d --network apps --ip 10.20.0.100 busybox httpd -f`);
  return {
    engine,
    sh,
    // The test kernel has br_netfilter built in, so this stands in for loading it.
    filterBridges: (value: 0 | 1) => sh(`sysctl net.bridge.bridge-nf-call-iptables=${value}`),
    call: (seconds = 20) =>
      engine.sh(
        `docker exec caller busybox timeout ${seconds} wget -qO- 10.20.0.100 || echo nothing`,
      ),
    async doctor(): Promise<Record<string, string>[]> {
      const report = await sh(
        `RINGWALL_STATE_DIR=${directory}/state ${RINGWALL} doctor --host --json || :`,
      );
      const checks: Record<string, string>[] = JSON.parse(report).checks;
      return checks.filter(({ subject }) => subject === "bridge filtering");
    },
  };
}

kernelSuite("a forward policy that drops", () => {
  it.each([
    ["ufw", UFW],
    ["the nftables chain inet own passing", NFT],
    ["iptables", "iptables -A FORWARD -m comment --comment 'no routing' -j REJECT"],
    ["iptables-legacy", "iptables-legacy -P FORWARD DROP"],
  ])(
    "doctor warns before %s cuts Podman's containers from each other, and its fix works",
    async (name, enable) => {
      const { sh, filterBridges, call, doctor } = await startHost(NEWEST_PODMAN);
      const warning = (text: string) => [
        {
          verdict: "warn",
          found: expect.stringContaining(`${name} ${text} the containers or VMs on podman1`),
        },
      ];
      await filterBridges(0);
      await sh(enable);
      expect(await call()).toBe("served\n");
      expect(await doctor()).toMatchObject(warning("will cut"));

      await filterBridges(1);
      expect(await call(2)).toBe("nothing\n");
      const checks = await doctor();
      expect(checks).toMatchObject(warning("cuts"));

      for (const [, command = ""] of checks[0]?.todo?.matchAll(/`(.*?)`/g) ?? []) await sh(command);
      expect(await call()).toBe("served\n");
      expect(await doctor()).toMatchObject([{ verdict: "ok" }]);
    },
    300_000,
  );

  it.each([
    ["the machine's", DockerEngine],
    ["the newest", NEWEST_DOCKER],
  ])(
    "doctor does not warn on %s Docker, whose own rules decide",
    async (_, type) => {
      const { engine, sh, filterBridges, call, doctor } = await startHost(type);
      await engine.sh(`docker network create --internal internal
      docker network create -o com.docker.network.bridge.enable_icc=false apart
      docker network create --internal -o com.docker.network.bridge.enable_icc=false both
      for name in bridge internal apart both; do docker run -d --network $name busybox httpd -f; done`);
      await filterBridges(1);
      for (const firewall of ["iptables -P FORWARD DROP", UFW]) {
        await sh(firewall);
        expect(await call()).toBe("served\n");
        expect(await doctor()).toMatchObject([{ verdict: "ok" }]);
      }
    },
    300_000,
  );
});
