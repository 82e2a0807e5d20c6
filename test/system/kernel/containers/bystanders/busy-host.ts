import { spawn } from "node:child_process";
import { copyFile, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runTool } from "@ringwall/devenv";
import { ANSWER_MS } from "../../../../support/kernel/calls.ts";
import { imageScript } from "../../../../support/kernel/container-engine.ts";
import { ContainerHost } from "../../../../support/kernel/container-host.ts";
import { RouteFleet } from "../../../../support/kernel/route-fleet.ts";
import { DEADLINE_MS } from "../../../../support/lab/lab.ts";
import { type Call, type Case, LINK_LOCAL, type Script } from "./cases.ts";
import { engineScript, LAN, placesOf, type Variant, WAN } from "./layout.ts";

const SERVE = join(import.meta.dirname, "serve.pl");
const CALL = join(import.meta.dirname, "call.pl");
/** How long a call is given that is expected to be closed. */
const SILENCE_SECONDS = 4;
/** More would overload the engine, and an agent without a current list closes every network. */
const SCRIPTS_AT_ONCE = 3;

/** `open`, `closed` or `lossy` for each case. A script that fails for another reason has its error. */
export type Results = Record<string, string>;

/** A host with the containers of `layout.ts`, and the machines around it. Ringwall does not run on it yet. */
export class BusyHost implements AsyncDisposable {
  readonly fleet: RouteFleet;
  readonly host: ContainerHost;
  readonly #namespaces = new Map<string, Promise<string>>();
  #scripts = 0;

  private constructor(fleet: RouteFleet, host: ContainerHost) {
    this.fleet = fleet;
    this.host = host;
  }

  static async start(variant: Variant): Promise<BusyHost> {
    await using undo = new AsyncDisposableStack();
    const fleet = undo.use(await RouteFleet.start());
    const host = undo.use(await ContainerHost.start(fleet, 1, variant.type));
    await host.agent.crash();
    const busy = new BusyHost(fleet, host);
    await busy.#addMachines();
    await busy.#addContainers(variant);
    undo.move();
    return busy;
  }

  /** Tries the cases. It waits long only for those that `expected` does not have as closed. */
  async probe(cases: Readonly<Record<string, Case>>, expected: Results): Promise<Results> {
    const results: Results = {};
    const attempt = async ([title, each]: [string, Case]): Promise<void> => {
      const answerMs = "script" in each ? DEADLINE_MS : ANSWER_MS;
      const seconds = expected[title] === "closed" ? SILENCE_SECONDS : answerMs / 1000;
      results[title] = await ("script" in each
        ? this.#run(each, seconds)
        : this.#call(each, seconds));
    };
    const calls = Object.entries(cases).filter(([, each]) => !("script" in each));
    const scripts = Object.entries(cases)
      .filter(([, each]) => "script" in each)
      .values();
    const runScripts = async (): Promise<void> => {
      for (const each of scripts) await attempt(each);
    };
    await Promise.all([
      ...calls.map(attempt),
      ...Array.from({ length: SCRIPTS_AT_ONCE }, runScripts),
    ]);
    return results;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host[Symbol.asyncDispose]();
    // This also ends the machines' servers.
    await this.fleet[Symbol.asyncDispose]();
  }

  async #call({ from, to, address, port, source = "" }: Call, seconds: number): Promise<string> {
    const target = address === LINK_LOCAL ? await this.#linkLocalOf(to) : address;
    return this.#sh(from, `exec perl ${CALL} ${to} ${seconds} ${target} ${port} ${source}`);
  }

  async #linkLocalOf(name: string): Promise<string> {
    const listed = await this.#sh(name, "ip -6 address show dev eth0 scope link");
    return `${/fe80:[\w:]+/.exec(listed)?.[0]}%eth0`;
  }

  async #run({ script }: Script, seconds: number): Promise<string> {
    const variables = `GET='busybox sh /get ${seconds}' ID=probe-${this.#scripts++}`;
    try {
      await this.host.engine.sh(`cd ${this.host.directory}/build; ${variables}\n${script}`);
      return "open";
    } catch (error) {
      // Any other failure is the engine's, and must not pass for a closed call.
      return /no answer|code:? 77|status 77/.test(String(error))
        ? "closed"
        : String(error).slice(-500);
    }
  }

  /** Runs this machine's programs in the network of a container or machine. */
  async #sh(name: string, script: string): Promise<string> {
    return runTool("nsenter", [`--net=${await this.#namespace(name)}`, "sh", "-ec", script]);
  }

  #namespace(name: string): Promise<string> {
    const machine = name === "host" ? this.host.host : this.fleet.net.hosts.get(name);
    if (machine !== undefined) return Promise.resolve(`/run/netns/${machine.netns}`);
    const path = this.#namespaces.get(name) ?? this.host.engine.networkNamespace(name);
    this.#namespaces.set(name, path);
    return path;
  }

  async #serve(name: string): Promise<void> {
    spawn("nsenter", [`--net=${await this.#namespace(name)}`, "perl", SERVE, name], {
      stdio: "inherit",
    });
  }

  /** Adds a machine at the other end of a new link of `router`. */
  async #addBehind(router: string, link: string, name: string, subnet: string): Promise<void> {
    const { netns } = await this.fleet.net.addHost(name, []);
    await this.#sh(
      router,
      `ip link add ${link} up type veth peer name eth0 netns ${netns}
      ip address add ${subnet}.1/24 dev ${link}; sysctl -q net.ipv4.ip_forward=1`,
    );
    await this.#sh(
      name,
      `ip link set eth0 up; ip address add ${subnet}.2/24 dev eth0; ip route add default via ${subnet}.1`,
    );
    await this.#serve(name);
  }

  async #addMachines(): Promise<void> {
    await this.fleet.net.addHost("neighbour", [`${LAN.neighbour}/16`, "fd00:1::99/64"]);
    await this.#addBehind("host", "wan0", "outside", "192.0.2");
    await this.#sh(
      "outside",
      `ip address add ${WAN.outside6}/64 dev eth0 nodad; ip route add default via ${WAN.host6}`,
    );
    await this.host.sh(`ip address add ${WAN.host6}/64 dev wan0 nodad; sysctl -q net.ipv6.conf.all.forwarding=1
      ip link add lan0 address $(cat /sys/class/net/eth0/address) up type bridge
      ip address flush dev eth0; ip link set eth0 master lan0
      ip address add ${LAN.host}/16 dev lan0
      ip route replace default dev lan0`);
    await Promise.all([this.#serve("host"), this.#serve("neighbour")]);
  }

  async #addContainers(variant: Variant): Promise<void> {
    const [image, build] = [join(this.host.directory, "image"), join(this.host.directory, "build")];
    await Promise.all([mkdir(image), mkdir(build)]);
    await copyFile(SERVE, join(image, "serve.pl"));
    await writeFile(
      join(image, "get"),
      "busybox timeout $1 wget -qO- $2 || { echo no answer >&2; exit 77; }\n",
    );
    await writeFile(join(build, "rebuilt"), "FROM peer\nCOPY version /\n");
    await writeFile(join(build, "calling"), `FROM peer\nARG GET\nRUN $GET http://${WAN.outside}\n`);
    await this.host.engine.sh(`mkdir ${image}/bin; ln -s busybox ${image}/bin/sh
      ${imageScript("peer", image, ["busybox", "perl"])}
      cd ${build}; ${engineScript(variant)}`);
    // Docker 20.10 turns IPv6 off on the bridge of an IPv4 network.
    await this.host.sh(`sysctl -q net.ipv6.conf.lan0.disable_ipv6=0
      ip address add fd00:1::11/64 dev lan0 nodad`);
    for (const { name, v4, b, second, routed, enforced } of placesOf(variant)) {
      await this.#sh(`${name}-b`, `ip address add ${second}/32 dev eth0`);
      await this.#addBehind(`${name}-b`, "tun0", `${name}-behind`, routed);
      for (const each of ["host", `${name}-a`])
        await this.#sh(each, `ip route add ${routed}.0/24 via ${b}`);
      if (enforced === undefined) continue;
      await this.#sh(
        enforced,
        `ip address add ${v4}.250/32 dev eth0; ip address add ${routed}.250/32 dev lo
        ip route add ${routed}.0/24 via ${b}`,
      );
      for (const each of ["host", `${name}-a`])
        await this.#sh(each, `ip route add ${routed}.250 via ${v4}.50`);
    }
  }
}
