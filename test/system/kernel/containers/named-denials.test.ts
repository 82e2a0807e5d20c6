import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ANSWER_MS } from "../../../support/kernel/calls.ts";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine } from "../../../support/kernel/docker-engine.ts";
import { DEADLINE_MS, Lab } from "../../../support/lab/lab.ts";
import { startDefaultNetwork, startVm } from "../../../support/lab/libvirt.ts";
import { kernelSuite } from "../kernel-suite.ts";

const PORTS = [22, 5432, 9000].map((port) => ({ protocol: "tcp", port }) as const);
const SERVICE = "image: busybox, command: httpd -f, stop_signal: SIGKILL";
const DENY = `{ kind: Ruleset, name: keep-out, tier: admin, scope: zone=data, rules: [
  { name: metrics, action: pass, peers: [compose/service=web], ports: [9000] },
  { name: no-web, action: deny, peers: [compose/project=shop compose/service=web], entries: [any] } ] }`;
const TESTS = `{ kind: ConnectionTests, name: web, tests: [
  { from: compose/service=web, to: role=db, denied: [5432/tcp] } ] }`;

const documents = (mode: string) => `
{ kind: Containers, name: shop, project: shop, hosts: role=docker, mode: ${mode} }
---
{ kind: Containers, name: store, project: store, hosts: role=docker, mode: enforced, labels: { zone: data } }
---
{ kind: Ruleset, name: shop, scope: compose/project=shop, rules: [{ peers: [compose/project=shop], ports: [80] }] }
---
{ kind: Ruleset, name: data, scope: zone=data, rules: [{ peers: [role=docker], ports: [80, 5432, 9000] }] }
`;

async function compose(host: ContainerHost, project: string, services: string): Promise<void> {
  await mkdir(join(host.directory, project), { recursive: true });
  await writeFile(join(host.directory, project, "compose.yaml"), `services: ${services}`);
  await host.engine.sh(`cd ${host.directory}/${project}; docker compose up -d`);
}

/** Prints `open` once a TCP connection is made. */
const dial = (target: string, seconds: number) =>
  `busybox timeout ${seconds} busybox nc ${target} -e busybox true && echo open || echo silent`;

kernelSuite("a deny that names a masqueraded container", () => {
  it.each(["enforced", "visibility"])(
    "stops that container alone, in %s mode",
    async (mode) => {
      await using lab = await Lab.start({ ports: PORTS });
      const db = await lab.addHost("db", { labels: "role=db zone=data" });
      const trial = await lab.addHost("trial", { labels: "role=trial zone=data" });
      await using one = await ContainerHost.start(lab, 1, DockerEngine);
      await using two = await ContainerHost.start(lab, 2, DockerEngine);
      await startDefaultNetwork(one, "iptables-nft");
      await one.sh(
        "iptables -I DOCKER-USER -i virbr0 -j ACCEPT; iptables -I DOCKER-USER -o virbr0 -j ACCEPT",
      );
      const vm = await startVm(lab, one, "vm", 2);
      await lab.apply(documents(mode));
      for (const host of [db, trial]) host.startAgent();
      for (const host of [one, two]) await host.startFollower();
      await lab.ringwall("mode db enforced");
      await lab.ringwall("mode trial simulation");
      await compose(one, "shop", `{ web: { ${SERVICE} }, api: { ${SERVICE} } }`);
      await compose(two, "store", `{ cache: { ${SERVICE}, ports: ["8080:80"] } }`);
      await one.engine.sh("docker run -d --name stranger --stop-signal KILL busybox httpd -f");
      const all = [
        "db",
        "trial",
        "hv-1",
        "hv-2",
        "shop_web_hv-1",
        "shop_api_hv-1",
        "store_cache_hv-2",
      ];
      await lab.synced(all);

      const inShop = (script: string) => one.engine.sh(`cd ${one.directory}/shop; ${script}`);
      const from = async (service: string, target: string, seconds = ANSWER_MS / 1000) =>
        (await inShop(`docker compose exec -T ${service} ${dial(target, seconds)}`)).trim();
      const [sql, published] = [`${db.address()} 5432`, `${two.address()} 8080`];
      expect([await from("web", sql), await from("web", published)]).toEqual(["open", "open"]);
      await inShop(
        `docker compose exec -d web busybox sh -c 'busybox yes | busybox nc ${db.address()} 5432 -e busybox sleep 600'`,
      );
      const held = () => one.sh("conntrack -L -p tcp --dport 5432 --state ESTABLISHED 2>/dev/null");
      await eventually("a connection is held", held, (text) => text !== "", DEADLINE_MS);

      expect(await lab.ringwall("apply -f - --dry-run", DENY)).toMatch(
        /a deny now stops.*shop_web_hv-1/,
      );
      await lab.ringwall("apply -f - --wait=90", DENY);
      expect([await from("web", sql, 2), await from("web", published, 2)]).toEqual([
        "silent",
        "silent",
      ]);
      await eventually("the held connection ends", held, (text) => text === "", DEADLINE_MS);
      for (const target of ["db 5432/tcp", "store_cache_hv-2 80/tcp", "hv-2 8080/tcp"])
        await lab.shows(`explain shop_web_hv-1 ${target}`, /DENIED.*keep-out.*no-web/s);
      await lab.apply(TESTS);
      await lab.ringwall("test");

      // Its other calls, and everything else on its host.
      const others = [
        await from("web", `${db.address()} 9000`),
        await from("web", `${trial.address()} 5432`),
        await from("api", sql),
        await from("api", published),
        (await one.engine.sh(`docker exec stranger ${dial(sql, 20)}`)).trim(),
        await vm.peer.try({ protocol: "tcp", address: db.address(), port: 5432 }, ANSWER_MS),
        (await one.sh(dial(`${db.address()} 22`, 20))).trim(),
      ];
      expect(others).toEqual(others.map(() => "open"));
      const step = JSON.stringify([
        "busybox",
        "timeout",
        "20",
        "busybox",
        "nc",
        ...sql.split(" "),
        "-e",
        "busybox",
        "true",
      ]);
      await one.engine.sh(
        `printf 'FROM busybox\\nRUN %s\\n' '${step}' | DOCKER_BUILDKIT=0 docker build -`,
      );

      // A container that starts later calls at once, and a deleted deny opens the port again.
      await inShop("docker compose down");
      await lab.shows("get workloads shop_web_hv-1", /STOPPED/);
      await lab.synced(all);
      await inShop("docker compose up -d");
      if (mode !== "enforced") await lab.shows("get workloads shop_web_hv-1", /172\.\d+\.0\.\d+/);
      expect(await from("web", sql, 3)).toBe("silent");
      await lab.synced(all);
      await lab.ringwall("delete connection-tests web");
      await lab.ringwall("delete ruleset keep-out --wait=90");
      expect(await from("web", sql)).toBe("open");
    },
    900_000,
  );
});
