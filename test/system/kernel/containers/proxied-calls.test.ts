/** What the CLI says before and after a project is enforced, beside real packets through docker-proxy. */
import { runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { ContainerHost } from "../../../support/kernel/container-host.ts";
import { DockerEngine, NEWEST_DOCKER } from "../../../support/kernel/docker-engine.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const VISITOR = { 4: "10.1.0.99", 6: "fd00:1::99" } as const;

const project = (name: string, mode = "visibility") =>
  `{ kind: Containers, name: ${name}, project: ${name}, hosts: role=docker, mode: ${mode} }`;
const rules = (...cidrs: string[]) =>
  `{ kind: Ruleset, name: web, scope: compose/project=web, rules: [{ peers: [${cidrs.map((cidr) => `{ cidr: "${cidr}" }`)}], entries: [tcp/80] }] }`;

kernelSuite("calls through docker-proxy", () => {
  it.each([
    ["the machine's Docker", DockerEngine],
    ["the newest Docker", NEWEST_DOCKER],
  ] as const)(
    "pass as the check before enforcing and explain say, with %s",
    async (_, engine) => {
      await using fleet = await RouteFleet.start();
      await using host = await ContainerHost.start(fleet, 1, engine);
      const visitor = await fleet.net.addHost("visitor", [`${VISITOR[4]}/16`, `${VISITOR[6]}/64`]);
      await host.engine.sh(`docker network create front; docker network create back
        run() { name=$1; shift; docker run -d --name $name --label ringwall.io/guest=$name "$@" busybox httpd -f; }
        run web --network front -p 8080:80; run app --network front; run job --network back; run vault`);
      await host.startFollower();
      const apply = (text: string, flag = "--wait=90") =>
        fleet.ringwall(`apply -f - ${flag}`, text);
      await apply(["web", "app", "job", "vault"].map((name) => project(name)).join("\n---\n"));
      await fleet.shows("get workloads", /5 workloads, 5 synced/);

      const callers = [VISITOR[4], VISITOR[6], "app_hv-1", "job_hv-1"];
      const dialled = (caller: string) => host.address(caller === VISITOR[6] ? 6 : 4);
      async function isAnswered(caller: string, seconds: number): Promise<boolean> {
        const address = dialled(caller).replace(/.*:.*/, "[$&]");
        const get = `busybox timeout ${seconds} busybox wget -Y off -qO- http://${address}:8080`;
        const call = caller.endsWith("_hv-1")
          ? host.engine.sh(`docker exec ${caller.split("_")[0]} ${get}`)
          : runTool("ip", ["netns", "exec", visitor.netns, ...get.split(" ")]);
        return (await call.catch(() => "")).includes("served");
      }
      async function expectOpenTo(open: readonly string[]): Promise<void> {
        for (const caller of callers) {
          const isOpen = open.includes(caller);
          expect(await isAnswered(caller, isOpen ? 20 : 2), caller).toBe(isOpen);
          const said = await fleet
            .ringwall(`explain ${caller} ${dialled(caller)} 8080/tcp`)
            .catch(String);
          expect(said, caller).toMatch(isOpen ? /^(ALLOWED|PASSES)/ : /^DENIED {2}/m);
          expect(said, caller).not.toContain("gap");
        }
      }
      const denied = async (selector: string): Promise<string[]> => {
        const text = await fleet.plane.must(["flows", selector, "--not-allowed", "--json"]);
        const rows: readonly Record<string, unknown>[] = JSON.parse(text).flows;
        return callers.filter((caller) => rows.some((row) => JSON.stringify(row).includes(caller)));
      };

      await apply(rules(`${VISITOR[4]}/32`));
      await expectOpenTo(callers);
      const dropped = callers.slice(1);
      await eventually(
        "the check lists the callers",
        () => denied("compose/project=web"),
        (found) => found.join() === dropped.join(),
        DEADLINE_MS,
      );
      const preview = await apply(project("web", "enforced"), "--dry-run");
      for (const caller of dropped) expect(preview.split("not safe")[1], preview).toContain(caller);
      expect(preview).not.toContain("image builds");

      expect(await apply(project("web", "enforced"))).not.toContain("image builds");
      await fleet.ringwall("mode hv-1 enforced --expect-closed 1 --wait=90");
      await expectOpenTo([VISITOR[4]]);
      expect(await denied("role=docker")).toEqual([]);
      await apply(rules("0.0.0.0/0", "::/0"));
      await expectOpenTo(callers);
      expect(await denied("compose/project=web")).toEqual([]);
      await fleet.ringwall("quarantine job_hv-1 --wait=90");
      await expectOpenTo(callers.slice(0, 3));
      await fleet.ringwall("quarantine web_hv-1 --wait=90");
      await expectOpenTo([]);

      const warning = /image builds lose their network.*: vault on hv-1\n.*--network=host/;
      await fleet.shows("doctor", /default network +hv-1: vault\n/);
      expect(await apply(project("vault", "enforced"), "--dry-run")).toMatch(warning);
      expect(await fleet.ringwall("mode vault_hv-1 enforced --expect-closed 1")).toMatch(warning);
      // A guest keeps the network closed without a container, until it has moved.
      await host.engine.sh("docker rm -f vault");
      await eventually(
        "the guest has no address",
        () => fleet.snapshot(),
        ({ records }) => records.get("vault_hv-1")?.addresses.length === 0,
        DEADLINE_MS,
      );
      await fleet.shows("doctor", /default network +hv-1: vault\n/);
      await host.engine.sh(
        "docker run -d --label ringwall.io/guest=vault --network back busybox httpd -f",
      );
      await fleet.shows("doctor", /^(?![\s\S]*default network)/);
    },
    900_000,
  );
});
