import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const SHOP = "kind: Containers\nname: shop\nproject: shop\nhosts: role=docker\n";

/** A bridge with an uplink, and a Docker network on it. */
const LAN = `ip link add lan1 type bridge
  ip link add eth1 type veth peer name switch1
  ip link set eth1 master lan1
  ip address add 192.168.7.1/24 dev lan1
  for link in lan1 eth1 switch1; do ip link set $link up; done
  docker network create --subnet 192.168.7.0/24 --gateway 192.168.7.1 -o com.docker.network.bridge.name=lan1 lan`;

kernelSuite("a Docker host's networks", () => {
  it("get no suggested rule, also without a follower and after they are removed", async () => {
    await using fleet = await RouteFleet.start();
    await using host = await ContainerHost.start(fleet, 1, DockerEngine);
    const { engine } = host;
    const json = async (...args: string[]) =>
      JSON.parse((await fleet.plane.ringwall([...args, "--json"])).stdout);
    const viewOf = async (id: string) => (await json("get", "workloads", id)).workloads?.[0];
    const untilSubnet = (subnet: string): Promise<string> => {
      const read = async () => (await viewOf("hv-1")).attributes.container_subnets ?? "";
      return eventually(subnet, read, (text) => text.includes(subnet), DEADLINE_MS);
    };
    const suggested = async () => JSON.stringify(await json("suggest", "role=docker"));
    const isLeftOut = (text: string) => /172\.30\.0\.\d+\/32[^}]*container-address/.test(text);

    await fleet.shows("get workloads hv-1", /PENDING/);
    await fleet.ringwall("apply -f - --wait=90", SHOP.replace("role=docker", "role=other"));
    await engine.sh(`docker network create --subnet 172.30.0.0/24 jobs
      docker run -d --name server --network host --stop-signal KILL busybox httpd -f -p 8000
      docker run -d --name job --network jobs --stop-signal KILL busybox httpd -f`);
    const callAndSuggest = async () => {
      await engine.sh("docker exec job wget -qO- http://172.30.0.1:8000 || :");
      return suggested();
    };
    const first = await eventually("the call is left out", callAndSuggest, isLeftOut, DEADLINE_MS);
    expect(first).not.toContain("cidr");

    await engine.sh(`docker rm -f job; docker network rm jobs; ${LAN}`);
    await host.agent.crash();
    await host.startFollower();
    host.startAgent();
    await engine.sh(
      "docker network create --subnet 172.31.0.0/24 -o com.docker.network.bridge.name=own empty",
    );
    const subnets = await untilSubnet("172.31.0.0/24");
    expect(subnets).not.toContain("192.168.7.");
    expect(await suggested()).toSatisfy(isLeftOut);

    await fleet.ringwall("apply -f - --wait=90", SHOP);
    const labels =
      "--label com.docker.compose.project=shop --label com.docker.compose.service=sync";
    const untilStopped = (wanted: true | undefined) =>
      eventually(
        `stopped: ${wanted}`,
        () => viewOf("shop_sync_hv-1"),
        (view) => view?.state === "SYNCED" && view.stopped === wanted,
        DEADLINE_MS,
      );
    const run = (network: string) =>
      engine.sh(`docker run -d --name sync --network ${network} ${labels} busybox httpd -f`);
    await run("empty");
    await untilStopped(undefined);
    await engine.sh("docker rm -f sync");
    await untilStopped(true);
    await run("none");
    expect((await untilStopped(undefined)).addresses).toEqual([]);
    await engine.sh("docker rm -f sync");
    await untilStopped(true);
  }, 600_000);
});
