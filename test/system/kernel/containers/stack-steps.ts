import { assignVirtualAddresses } from "@ringwall/routes";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { EngineType } from "../../../support/kernel/container-host.ts";
import { RINGWALL } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { Stack } from "./stack.ts";

const STEP_MS = 400_000;
/** Podman does not reuse addresses until its pool has run out. */
const LAST_PODMAN_ADDRESS = 30;

const virtualAddress = (name: string) => assignVirtualAddresses([name]).get(name)?.v4;

/** Defines the tests of a stack on two hosts. */
export function stackSteps(kind: "Docker" | "Podman", type: EngineType): void {
  chained();
  const isDocker = kind === "Docker";
  let stack: Stack;
  const step = (title: string, body: () => Promise<void>) => it(title, body, STEP_MS);
  const until = <T>(what: string, read: () => Promise<T>, holds: (value: T) => boolean) =>
    eventually(what, read, holds, DEADLINE_MS);
  /** Returns the page that a service's container on each host gets. */
  const wget = async (from: string, url: string, seconds = 20) => {
    const call = `busybox timeout ${seconds} wget -qO- ${url}`;
    const pages = await stack.onEach(`docker exec $(of ${from} | head -1) ${call} || echo nothing`);
    return pages.map((page) => page.trim());
  };

  beforeAll(async () => {
    stack = await Stack.start(type, isDocker ? undefined : LAST_PODMAN_ADDRESS);
  });

  afterAll(() => stack?.[Symbol.asyncDispose]());

  step("equal pools give no container another's access", async () => {
    await stack.onEach(({ name }) => {
      const order = name === "hv-1" ? "web api db" : "api web db";
      return `docker compose up --no-start; for name in ${order}; do docker start $(of $name); done`;
    });
    const [web, api] = [await stack.addresses("web"), await stack.addresses("api")];
    expect(web).toEqual(api.toReversed());
    await stack.expectRules();
  });

  step("containers call each other by name on an enforced host", async () => {
    expect(await wget("web", "http://api")).toEqual(["api@hv-1", "api@hv-2"]);
    expect(await wget("web", "http://db", 2)).toEqual(["nothing", "nothing"]);
  });

  step(
    "a published port needs only the container's rule, and no proxy carries a denied call",
    async () => {
      expect(await stack.fetch("client", "http://10.1.0.11:8080", 20)).toBe("web@hv-1");
      const denied = [
        stack.fetch("stranger", "http://10.1.0.11:8080", 2),
        stack.fetch("stranger", "http://[fd00:1::11]:8080", 2),
        stack.fetch("hv-2", "http://10.1.0.11:8080", 2),
        wget("db", "http://10.1.0.11:8080", 2),
      ];
      expect((await Promise.all(denied)).flat()).toEqual(Array(5).fill("nothing"));
    },
  );

  step("containers call and serve through routes", async () => {
    const api = () => wget("web", `http://${virtualAddress("shop/api")}`, 2);
    await until("web calls its own host's api", api, (pages) => `${pages}` === "api@hv-1,api@hv-2");
    const pages = new Set<string>();
    const web = async () => [
      ...pages.add(await stack.fetch("client", `http://${virtualAddress("shop/web")}`, 2)),
    ];
    await until(
      "the client reaches both hosts",
      web,
      () => pages.has("web@hv-1") && pages.has("web@hv-2"),
    );
    expect(await wget("db", `http://${virtualAddress("shop/api")}`, 2)).toEqual([
      "nothing",
      "nothing",
    ]);
  });

  step("a restart gives containers other addresses, and their rules follow", async () => {
    const before = await stack.addresses("api");
    await stack.onEach(
      "docker stop $(of api) $(of db); docker start $(of db); docker start $(of api)",
    );
    if (isDocker) expect(await stack.addresses("db")).toEqual(before);
    else expect(await stack.addresses("api")).not.toEqual(before);
    await stack.expectRules();
  });

  step("a new replica has its service's rules", async () => {
    // Debian's podman-compose cannot scale.
    await stack.onEach(
      `docker compose ${isDocker ? "up -d --no-recreate --scale db=2" : "run -d db"}`,
    );
    expect(await stack.onEach("of db | wc -l")).toEqual(["2\n", "2\n"]);
    await stack.expectRules();
  });

  step("the rules hold on a second network, and over IPv6", async () => {
    await stack.onEach(`docker network create --ipv6 --subnet fd00:c0::/64 spare
      for id in $(of web) $(of api) $(of db); do docker network connect spare $id; done`);
    await stack.expectRules({ family: 6 });
  });

  step("the rules hold through `down` and `up`", async () => {
    await stack.onEach(`docker rm --force $(of db); docker compose down; docker compose up -d`);
    await stack.expectRules();
  });

  step(
    "a container that is not admitted keeps working, is reported, and gets no access",
    async () => {
      const [probes] = stack.probes;
      const other = await probes?.run("other", "--name stray --network shop_default");
      const heard = async () => (await probes?.arrivals())?.some(({ to }) => to.id === other);
      await until("the container is reached", heard, Boolean);
      const status = async () => {
        const variables = `RINGWALL_STATE_DIR=${probes?.host.stateDir} RINGWALL_CONTAINER_LIST=${probes?.host.listPath}`;
        return (await probes?.host.sh(`${variables} ${RINGWALL} agent status || :`)) ?? "";
      };
      await until("agent status names it", status, (text) => text.includes("stray"));
      await stack.expectNoLeak();
      await probes?.host.engine.sh("docker stop stray; docker rm stray");
    },
  );

  step("the rules hold through a flush, although the engine's own do not return", async () => {
    for (const host of stack.hosts) {
      const tables = await host.sh("nft list tables | grep ringwall | sort; nft flush ruleset");
      const missing = async () => {
        const found = await host.sh("nft list tables");
        return tables.split("\n").filter((line) => !found.includes(`${line}\n`));
      };
      await until("the tables are back", missing, ({ length }) => length === 0);
    }
    await stack.expectRules({ isPublished: false });
    expect(await stack.fetch("stranger", "http://10.1.0.11:8080", 2)).toBe("nothing");
  });

  step("the rules hold through a restart of the engine", async () => {
    await Promise.all(stack.hosts.map(({ engine }) => engine.stop()));
    await stack.fleet.shows("get workloads hv-1", /DEGRADED/);
    await Promise.all(stack.hosts.map(({ engine }) => engine.resume()));
    if (!isDocker) {
      // Podman's containers outlive its service. Only their own restart brings its NAT rules back safely.
      await stack.onEach("podman network reload --all");
      await stack.expectNoLeak();
      await stack.fleet.shows("get workloads shop_db_hv-1", /DEGRADED.*restart/s);
      await stack.onEach(
        "for id in $(podman ps --quiet); do podman stop $id; podman start $id; done",
      );
    }
    await stack.expectRules();
  });

  step("the rules hold while the follower is stopped, and catch up afterwards", async () => {
    await Promise.all(stack.hosts.map((host) => host.stopFollower()));
    await stack.fleet.shows("get workloads hv-1", /DEGRADED/);
    await stack.onEach(`docker stop $(of api) $(of db)
      docker start $(of db); docker start $(of api); docker stop $(of api) $(of db)
      docker start $(of api); docker start $(of db)`);
    await stack.expectNoLeak();
    await Promise.all(stack.hosts.map((host) => host.startFollower()));
    await stack.expectRules();
  });

  step("the rules hold through a reboot, in which the containers start first", async () => {
    await Promise.all(stack.hosts.map((host) => host.reboot()));
    await stack.expectNoLeak();
    for (const host of stack.hosts) host.startAgent();
    for (const { agent } of stack.hosts) {
      await until(
        "the agent is connected",
        async () => (await agent.status())?.phase,
        (phase) => phase === "open",
      );
    }
    await stack.expectNoLeak();
    await Promise.all(stack.hosts.map((host) => host.startFollower()));
    await stack.expectRules();
  });

  step("the probes do find the denied calls once nothing is enforced", async () => {
    const leaks = await stack.stopEnforcing();
    const wanted = [
      "web@hv-1 > db@hv-1",
      "db@hv-2 > api@hv-2",
      "db@hv-2 > web@hv-1",
      "stranger@stranger > web@hv-2",
    ];
    await until(`${wanted}`, leaks, (found) => wanted.every((each) => found.includes(each)));
  });
}
