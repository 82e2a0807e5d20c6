import { type ChildProcess, spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inNetns, type LabHost, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect } from "vitest";
import { ContainerHost, type EngineType } from "../../../support/kernel/container-host.ts";
import { RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { type Arrival, makeProbeFolder, now, PROBE, Probes, target } from "./probes.ts";

const PUBLISHED = ["10.1.0.11", "10.1.0.12", "fd00:1::11", "fd00:1::12"].map((address) =>
  target(address, 7070),
);
const SERVICES = ["web", "api", "db"];

const service = (name: string, rest = "") => `  ${name}:
    image: probe
    command: perl /probe.pl /seen ${name} ${PUBLISHED.join(" ")}
    volumes: ["./seen:/seen"]
    restart: always
    labels: { ringwall.io/services: shop/${name}, endpoint.aether.io/port: "80" }
${rest}`;

/** No step changes this file. It has no fixed address and no network of its own. */
const COMPOSE = `services:
${service("web", '    ports: ["8080:80", "7070:7000/udp"]\n')}${service("api")}${service("db")}`;

/** Each service has one allowed caller. */
const CALLERS: Readonly<Record<string, string>> = { web: "client", api: "web", db: "api" };

/** The hosts are enforced too, and allow only SSH. */
const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
namespace: shop
outbounds: [shop/api]
---
kind: Inventory
name: hosts
selector: role=docker
mode: enforced
---
kind: Ruleset
name: ssh
scope: role=docker
rules: [{ peers: [{ workloads: role=client }], entries: [tcp/22] }]
---
kind: Inventory
name: client
selector: role=client
outbounds: [shop/web]
${Object.entries(CALLERS)
  .map(
    ([name, caller]) => `---
kind: Ruleset
name: ${name}
scope: compose/project=shop compose/service=${name}
rules:
  - peers: [{ workloads: ${caller === "client" ? "role" : "compose/service"}=${caller} }]
    entries: [tcp/80, udp/7000]
`,
  )
  .join("")}`;

/** What `expectRules` expects to work. */
interface Expected {
  /** False while the published ports do not work. */
  readonly isPublished?: boolean;
  /** The family of the calls between containers. */
  readonly family?: 4 | 6;
}

/**
 * One Compose stack on two hosts, an allowed client and a stranger. All of them probe each other without
 * a pause, so `expectRules` also finds a datagram that got through in the middle of a step.
 */
export class Stack implements AsyncDisposable {
  readonly fleet: RouteFleet;
  readonly probes: Probes[] = [];
  readonly hosts: ContainerHost[] = [];
  readonly #outsiders: ChildProcess[] = [];
  #forgivenUntil = 0;

  private constructor(fleet: RouteFleet) {
    this.fleet = fleet;
  }

  /** Starts everything but the containers. They try the addresses up to `last` in each subnet. */
  static async start(type: EngineType, last?: number): Promise<Stack> {
    const stack = new Stack(await RouteFleet.start());
    try {
      await stack.#start(type, last);
      return stack;
    } catch (error) {
      await stack[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs a script in the stack's folder on each host. `of SERVICE` prints the ids of its containers. */
  onEach(script: string | ((host: ContainerHost) => string)): Promise<string[]> {
    const of = `of() { docker ps --all --quiet --filter label=com.docker.compose.service=$1; }`;
    return Promise.all(
      this.hosts.map((host) => {
        const text = typeof script === "string" ? script : script(host);
        return host.engine.sh(`cd ${host.directory}/shop; ${of}\n${text}`);
      }),
    );
  }

  /** Returns the IPv4 address of a service's container on each host. */
  async addresses(name: string): Promise<string[]> {
    const format = "{{.NetworkSettings.Networks.shop_default.IPAddress}}";
    const lines = await this.onEach(`docker inspect -f '${format}' $(of ${name})`);
    return lines.map((line) => line.trim());
  }

  /** Returns the page that a machine gets from a URL, or `nothing`. */
  fetch(machine: string, url: string, seconds: number): Promise<string> {
    const { netns = "" } = this.fleet.net.hosts.get(machine) ?? {};
    const curl = ["curl", "--noproxy", "*", "-sgm", `${seconds}`, url];
    const page = runTool("ip", inNetns(netns, curl).slice(1));
    return page.then((text) => text.trim()).catch(() => "nothing");
  }

  /** Switches the project and the hosts to visibility, and returns a reader of the denied calls that then arrive. */
  async stopEnforcing(): Promise<() => Promise<string[]>> {
    const documents = DOCUMENTS.replaceAll("mode: enforced", "mode: visibility");
    await this.fleet.ringwall("apply -f - --wait=90", documents);
    return async () => {
      const leaks = (await this.#arrivals()).filter((arrival) => !isAllowed(arrival));
      const fresh = leaks.filter(({ at }) => at > this.#forgivenUntil);
      return [...new Set(fresh.map(({ from, to }) => `${from.name} > ${to.name}`))];
    };
  }

  /** Ignores what has been sent so far. */
  forgive(): void {
    this.#forgivenUntil = now();
  }

  /** Waits until every container has probed again, and expects that no denied call has ever arrived. */
  async expectNoLeak(): Promise<void> {
    await Promise.all(this.probes.map((probes) => probes.awaitRounds()));
    const leaks = (await this.#arrivals()).filter(
      (arrival) => arrival.at > this.#forgivenUntil && !isAllowed(arrival),
    );
    // Each leak fails one test only.
    if (leaks.length > 0) this.forgive();
    const describe = ({ at, from, to, family }: Arrival) =>
      `${from.name} > ${to.name} over IPv${family}, ${(now() - at).toFixed(1)} s ago`;
    expect(leaks.slice(0, 20).map(describe)).toEqual([]);
  }

  /** Expects that each container hears all its allowed callers again, that all is SYNCED, and no leak. */
  async expectRules({ isPublished = true, family = 4 }: Expected = {}): Promise<void> {
    const since = now();
    const running = (await Promise.all(this.probes.map((probes) => probes.awaitRounds()))).flat();
    const callers = [...running, ...(isPublished ? [{ name: "client@client", id: "-" }] : [])];
    const wanted = running
      .flatMap((to) => callers.map((from) => ({ from, to })))
      .filter((call) => isAllowed(call) && !call.to.name.startsWith("other@"));
    expect(wanted.length).toBeGreaterThanOrEqual(2 * this.hosts.length);
    const missing = async () => {
      const fresh = (await this.#arrivals()).filter(
        (each) => each.at > since && each.family === (each.from.id === "-" ? 4 : family),
      );
      return wanted
        .filter(
          ({ from, to }) => !fresh.some((each) => each.from.id === from.id && each.to.id === to.id),
        )
        .map(({ from, to }) => `${from.name} > ${to.name}`);
    };
    try {
      await eventually("the allowed calls", missing, ({ length }) => length === 0, DEADLINE_MS);
      const ids = this.hosts.flatMap(({ name }) => [
        name,
        ...SERVICES.map((each) => `shop_${each}_${name}`),
      ]);
      const states = async (): Promise<{ id: string; state: string; detail: string }[]> =>
        JSON.parse(await this.fleet.ringwall("get workloads --json")).workloads;
      const unsynced = async () => {
        const rows = await states();
        return ids.flatMap((id) => {
          const row = rows.find((each) => each.id === id);
          return row?.state === "SYNCED" ? [] : `${id}: ${row?.state} ${row?.detail}`;
        });
      };
      await eventually("all are SYNCED", unsynced, ({ length }) => length === 0, DEADLINE_MS);
    } catch (cause) {
      const logs = this.hosts.map(({ agent }) => agent.log.slice(-3_000));
      throw new Error([await this.fleet.ringwall("get workloads"), ...logs].join("\n"), { cause });
    }
    await this.expectNoLeak();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#outsiders) child.kill("SIGKILL");
    await Promise.all(this.hosts.map((host) => host[Symbol.asyncDispose]()));
    await this.fleet[Symbol.asyncDispose]();
  }

  async #start(type: EngineType, last: number | undefined): Promise<void> {
    const { fleet } = this;
    const client = await fleet.add("client", { service: "shop/client", hasV6: true });
    for (const number of [1, 2]) {
      const host = await ContainerHost.start(fleet, number, type);
      this.hosts.push(host);
      await host.startFollower();
      this.probes.push(await Probes.install(host, last));
      await writeFile(join(host.directory, "shop/compose.yaml"), COMPOSE);
    }
    await fleet.shows("get workloads", /(PENDING.*){3}/s);
    await fleet.ringwall("apply -f - --wait=90", DOCUMENTS);
    await this.#probeFrom(client.host, PUBLISHED);
    // The stranger also routes the engines' first pools to hv-1, and calls the containers directly.
    const stranger = await fleet.net.addHost("stranger", ["10.1.0.99/16", "fd00:1::99/64"]);
    const pools = ["172.18.0", "10.89.0"];
    for (const pool of pools) {
      await runTool("ip", [
        "-n",
        stranger.netns,
        "route",
        "add",
        `${pool}.0/24`,
        "via",
        "10.1.0.11",
      ]);
    }
    const direct = pools.flatMap((pool) => [2, 3, 4, 5].map((n) => target(`${pool}.${n}`, 7000)));
    await this.#probeFrom(stranger, [...PUBLISHED, ...direct]);
  }

  async #probeFrom({ name, netns }: LabHost, targets: readonly string[]): Promise<void> {
    const folder = this.fleet.file(`${name}-probe`);
    await makeProbeFolder(folder, name);
    const command = inNetns(netns, ["perl", PROBE, folder, name, ...targets]);
    this.#outsiders.push(spawn("ip", command.slice(1), { stdio: "inherit" }));
  }

  async #arrivals(): Promise<Arrival[]> {
    return (await Promise.all(this.probes.map((probes) => probes.arrivals()))).flat();
  }
}

/** A container that is not admitted is called `other`, and anyone may call it. */
function isAllowed({ from, to }: Pick<Arrival, "from" | "to">): boolean {
  const [caller, callerHost] = from.name.split("@");
  const [called = "", host] = to.name.split("@");
  if (called === "other") return true;
  return CALLERS[called] === caller && (caller === "client" || callerHost === host);
}
