import { afterAll, beforeAll, expect, it } from "vitest";
import { expectCase, ORDINARY_ANSWERS } from "../../../support/dns/answer-cases.ts";
import { NameFleet } from "../../../support/dns/name-fleet.ts";
import {
  newAddress,
  newName,
  type Path,
  PORTS,
  RESOLVERS,
} from "../../../support/dns/name-network.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { FollowerProcess } from "../../../support/kernel/follower-process.ts";
import { kernelSuite } from "../kernel-suite.ts";

const [REMOTE] = RESOLVERS.remote;
const STUB = "127.0.0.53";
const EMBEDDED = "127.0.0.11";

/** If the host's resolver is on loopback, Docker asks it on the container's behalf. */
const CONTAINERS = [
  { name: "default-bridge", flags: `--dns ${REMOTE}`, resolver: REMOTE },
  { name: "embedded-dns", flags: `--network own --dns ${REMOTE}`, resolver: EMBEDDED },
  { name: "host-stub", flags: "--network own", resolver: EMBEDDED },
];

const PROJECT = `kind: Containers
name: shop
project: shop
hosts: dns=server
labels: { names: "yes", dns: client }
`;

kernelSuite("rules by domain name in Docker containers", () => {
  let fleet: NameFleet;
  let docker: DockerEngine;
  const paths: Path[] = [];

  beforeAll(async () => {
    fleet = await NameFleet.open(undefined, ["--dns-resolvers", `auto,${STUB}`]);
    const { lab } = fleet.network;
    await fleet.network.peer("node").call("serveDns", [STUB]);
    docker = await DockerEngine.start(
      {
        host: { name: "node", netns: lab.netns("node"), addresses: [] },
        sh: (script) => lab.sh("node", script),
      },
      await fleet.withEtc("docker", { "resolv.conf": `nameserver ${STUB}` }),
    );
    await docker.sh("docker network create own --subnet 10.88.1.0/24");
    for (const { name, flags, resolver } of CONTAINERS) {
      const labels = `-l com.docker.compose.project=shop -l com.docker.compose.service=${name}`;
      await docker.sh(`docker run -d --name ${name} ${labels} ${flags} busybox httpd -f`);
      const enter = ["nsenter", `--net=${await docker.networkNamespace(name)}`];
      paths.push({
        title: name,
        client: fleet.startPeer(lab.netns("node"), enter),
        resolver,
        family: 4,
      });
    }
    fleet.use(new FollowerProcess([docker.socket], fleet.containerList));
    await fleet.apply(PROJECT);
    await fleet.synced(CONTAINERS.map(({ name }) => `shop_${name}_node`));
    await fleet.apply(`${PROJECT}mode: enforced\n`, "--expect-closed=3", "--wait=90");
  });

  afterAll(async () => {
    for (const part of [docker, fleet]) await part?.[Symbol.asyncDispose]();
  });

  it.each(Object.entries(ORDINARY_ANSWERS))("%s", (_, write) =>
    expectCase(fleet.network, paths, write),
  );

  it.each(CONTAINERS)(
    "lets a program in $name connect only to an allowed name",
    async ({ name }) => {
      const call = async (host: string, seconds: number) => {
        await fleet.network.setNames({ [host]: { addresses: [newAddress()] } });
        return docker.sh(
          `echo hello | docker exec -i ${name} busybox nc -w ${seconds} ${host} ${PORTS.allowed} 2>&1 || true`,
        );
      };
      expect(await call(newName(), 60)).toBe("hello\n");
      expect(await call(newName("other.test"), 1)).toContain("timed out");
    },
  );
});
