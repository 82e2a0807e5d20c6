import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { isIpv6 } from "@ringwall/addresses";
import { OperatorError } from "@ringwall/basics";
import { runTool } from "./tool.ts";

/** One host of a lab. */
export interface LabHost {
  readonly name: string;
  /** Network namespace. */
  readonly netns: string;
  /** Addresses with prefix length. */
  readonly addresses: readonly string[];
}

const PREFIX = "rwlab";
const SWITCH = "switch";
const NETNS_DIRECTORY = "/var/run/netns";
const BRIDGE = "br0";
/** A bridge without its own address takes the lowest of its ports', so a new host could cut off the others. */
const BRIDGE_MAC = "02:72:77:00:00:01";

/**
 * A virtual test network. Each host is a network namespace with one interface, `eth0`, attached to
 * a bridge in a separate namespace, so the machine's own network is untouched. Every address is
 * on-link, whatever its prefix. Namespace names include the process id, so that the lab of a killed
 * process can be found and removed.
 */
export class Netlab implements AsyncDisposable {
  readonly #prefix: string;
  readonly #hosts = new Map<string, LabHost>();
  #ports = 0;
  // Cleans up on a forced exit, such as a second Ctrl-C.
  readonly #cleanUpOnExit = () => removeNamespacesSync(this.#prefix);

  private constructor(prefix: string) {
    this.#prefix = prefix;
    process.once("exit", this.#cleanUpOnExit);
  }

  /** Creates an empty lab and removes those of dead processes. Throws OperatorError without root. */
  static async open(tag = ""): Promise<Netlab> {
    if (process.platform !== "linux" || process.getuid?.() !== 0) {
      throw new OperatorError("denied", "network namespaces need root on Linux");
    }
    await removeOrphans();
    const lab = new Netlab(`${PREFIX}${process.pid}${tag}`);
    try {
      await runTool("ip", ["netns", "add", lab.switchNetns]);
      const lines = [
        `link add ${BRIDGE} address ${BRIDGE_MAC} type bridge forward_delay 0`,
        `link set ${BRIDGE} up`,
      ];
      await lab.#batch(lab.switchNetns, [...lines, "link set lo up"]);
    } catch (error) {
      await lab[Symbol.asyncDispose]();
      throw error;
    }
    return lab;
  }

  /** Namespace of the bridge. */
  get switchNetns(): string {
    return `${this.#prefix}-${SWITCH}`;
  }

  /** The hosts by name. */
  get hosts(): ReadonlyMap<string, LabHost> {
    return this.#hosts;
  }

  /** Adds a host with addresses such as `10.0.0.1/24`. A host without addresses gets no `eth0`. */
  async addHost(name: string, addresses: readonly string[]): Promise<LabHost> {
    const netns = `${this.#prefix}-${name}`;
    const host = { name, netns, addresses };
    this.#hosts.set(name, host);
    await runTool("ip", ["netns", "add", netns]);
    await this.#batch(netns, ["link set lo up"]);
    if (addresses.length === 0) return host;
    const port = `p${this.#ports++}`;
    await this.#batch(this.switchNetns, [
      `link add ${port} type veth peer name eth0 netns ${netns}`,
      `link set ${port} master ${BRIDGE} up`,
    ]);
    await this.#batch(netns, [
      "link set eth0 up",
      ...addresses.map(
        (address) => `addr add ${address} dev eth0 ${isIpv6(address) ? "nodad" : ""}`,
      ),
      ...(addresses.some((address) => !isIpv6(address)) ? ["route add default dev eth0"] : []),
      ...(addresses.some(isIpv6) ? ["-6 route add default dev eth0"] : []),
    ]);
    return host;
  }

  /** Assigns an address to the bridge, for servers that run in the switch namespace. */
  async addSwitchAddress(address: string): Promise<void> {
    await this.#batch(this.switchNetns, [
      `addr add ${address} dev ${BRIDGE} ${isIpv6(address) ? "nodad" : ""}`,
      `${isIpv6(address) ? "-6 " : ""}route add default dev ${BRIDGE}`,
    ]);
  }

  /** Flushes a host's ARP and IPv6 neighbour caches. */
  async flushNeighbours(host: LabHost): Promise<void> {
    await this.#batch(host.netns, ["-4 neigh flush dev eth0", "-6 neigh flush dev eth0"]);
  }

  /** Kills the remaining processes in the lab's namespaces and deletes the namespaces. */
  async [Symbol.asyncDispose](): Promise<void> {
    await removeNamespaces((name) => name.startsWith(`${this.#prefix}-`));
    this.#hosts.clear();
    process.off("exit", this.#cleanUpOnExit);
  }

  async #batch(netns: string, lines: readonly string[]): Promise<void> {
    // `ip -batch` takes no per-line -4 or -6 option, so run one batch per address family.
    for (const [flag, wanted] of [
      ["-0", (line: string) => !/^-[46] /.test(line)],
      ["-4", (line: string) => line.startsWith("-4 ")],
      ["-6", (line: string) => line.startsWith("-6 ")],
    ] as const) {
      const part = lines.filter(wanted).map((line) => line.replace(/^-[46] /, ""));
      if (part.length === 0) continue;
      const family = flag === "-0" ? [] : [flag];
      await runTool("ip", [...family, "-n", netns, "-batch", "-"], `${part.join("\n")}\n`);
    }
  }
}

/** Wraps a command so that it runs in a network namespace. */
export function inNetns(netns: string, command: readonly string[]): string[] {
  return ["ip", "netns", "exec", netns, ...command];
}

async function removeOrphans(): Promise<void> {
  await removeNamespaces((name) => {
    const pid = Number(/^rwlab(\d+)/.exec(name)?.[1] ?? process.pid);
    return name.startsWith(PREFIX) && pid !== process.pid && !isAlive(pid);
  });
}

async function removeNamespaces(wanted: (name: string) => boolean): Promise<void> {
  const names = (await readdir(NETNS_DIRECTORY).catch(() => [])).filter(wanted);
  for (const name of names) {
    const pids = await runTool("ip", ["netns", "pids", name]).catch(() => "");
    for (const pid of pids.split("\n").filter((text) => text !== "")) killProcess(Number(pid));
    await runTool("ip", ["netns", "del", name]).catch(() => undefined);
  }
}

/**
 * Synchronously kills the lab's processes and deletes its namespaces, for use in an exit handler.
 */
function removeNamespacesSync(prefix: string): void {
  const names = existsSync(NETNS_DIRECTORY) ? readdirSync(NETNS_DIRECTORY) : [];
  for (const name of names.filter((each) => each.startsWith(`${prefix}-`))) {
    const { stdout } = spawnSync("ip", ["netns", "pids", name], { encoding: "utf8" });
    for (const pid of (stdout ?? "").split("\n").filter((text) => text !== ""))
      killProcess(Number(pid));
    spawnSync("ip", ["netns", "del", name]);
  }
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
