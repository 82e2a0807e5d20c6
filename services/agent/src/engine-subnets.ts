/** Finds the subnets of this host's container engines, for which no rule may be suggested. */

import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { addressBits, packetCidr, parseIp } from "@ringwall/addresses";
import { type AgentLog, isInPool, Semaphore } from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import { type HostLinks, roleByName } from "@ringwall/host-network";
import { FLOW_DAYS } from "@ringwall/streams";
import type { ContainerNetwork, ContainerSubnets } from "@ringwall/wire";

/** A removed network is reported for as long as flows from it can be stored. */
const KEEP_MS = (FLOW_DAYS + 1) * 86_400_000;
/** More than a report has room for. */
const MAX_SUBNETS = 256;

export interface EngineSubnetsDeps {
  readonly stateDir: string;
  /** The prefixes of `--routed`. */
  readonly routedPool: readonly string[];
  readonly readLinks: () => HostLinks;
  readonly nowMs: () => number;
  readonly log: AgentLog;
}

interface Sighting {
  readonly kind: keyof ContainerSubnets;
  /** When the subnet was first missed, in Unix milliseconds. Infinity while it exists. */
  readonly goneMs: number;
}

type Network = Pick<ContainerNetwork, "bridge" | "subnets" | "localSubnets">;

/** Knows the subnets that the engines have now, and remembers recent ones across restarts. */
export class EngineSubnets {
  readonly #deps: EngineSubnetsDeps;
  readonly #path: string;
  readonly #saves = new Semaphore(1);
  /** Existing subnets come first, and then the most recently removed. */
  #known = new Map<string, Sighting>();
  #saved = "";

  private constructor(deps: EngineSubnetsDeps) {
    this.#deps = deps;
    this.#path = join(deps.stateDir, "container-subnets");
  }

  /** Never rejects. Without a readable file, only the subnets that were removed are unknown. */
  static async load(deps: EngineSubnetsDeps): Promise<EngineSubnets> {
    const subnets = new EngineSubnets(deps);
    subnets.#saved = await readFile(subnets.#path, "utf8").catch(() => "");
    const lines = subnets.#saved.matchAll(/^(\S+) (local|routed) (\d+|Infinity)$/gm);
    for (const [, subnet = "", kind, goneMs] of lines) {
      const sighting: Sighting = {
        kind: kind === "local" ? kind : "routed",
        goneMs: Number(goneMs),
      };
      if (isSubnet(subnet)) subnets.#known.set(subnet, sighting);
    }
    return subnets;
  }

  /** Takes the networks that the follower has listed, if one runs, and returns the subnets to report. */
  update(listed: readonly Network[]): ContainerSubnets {
    const { interfaces, outerAddresses, isShared } = this.#deps.readLinks();
    const nowMs = this.#deps.nowMs();
    const next = new Map<string, Sighting>();
    for (const [subnet, { kind, goneMs }] of this.#known)
      if (goneMs > nowMs - KEEP_MS) next.set(subnet, { kind, goneMs: Math.min(goneMs, nowMs) });
    // The list comes last, because only it knows which subnets are routed.
    for (const { bridge, subnets, localSubnets } of [...networksByName(interfaces), ...listed]) {
      for (const subnet of subnets.filter(isSubnet)) {
        const kind = localSubnets.includes(subnet) ? "local" : "routed";
        if (isShared(bridge)) next.delete(subnet);
        else next.set(subnet, { kind, goneMs: Number.POSITIVE_INFINITY });
      }
    }
    // A network on the LAN's bridge has the LAN's subnet, where most addresses are real machines.
    const pools = [...next].filter(
      ([subnet]) => !outerAddresses.some((address) => isInPool([subnet], address)),
    );
    pools.sort(([, a], [, b]) => Number(a.goneMs < b.goneMs) - Number(a.goneMs > b.goneMs));
    this.#known = new Map(pools.slice(0, MAX_SUBNETS));
    this.#save();
    const ofKind = (wanted: Sighting["kind"]): string[] =>
      [...this.#known].filter(([, { kind }]) => kind === wanted).map(([subnet]) => subnet);
    return { local: ofKind("local"), routed: [...this.#deps.routedPool, ...ofKind("routed")] };
  }

  /** Waits for a save in progress. */
  stop(): Promise<void> {
    return this.#saves.run(() => Promise.resolve());
  }

  #save(): void {
    const lines = [...this.#known].map(
      ([subnet, { kind, goneMs }]) => `${subnet} ${kind} ${goneMs}\n`,
    );
    const text = lines.join("");
    if (text === this.#saved) return;
    this.#saved = text;
    void this.#saves.run(async () => {
      try {
        await writeFile(`${this.#path}.new`, text, { mode: 0o600 });
        await rename(`${this.#path}.new`, this.#path);
      } catch (thrown) {
        this.#deps.log("warn", "cannot store the containers' subnets", {
          reason: messageOf(thrown),
        });
      }
    });
  }
}

function isSubnet(text: string): boolean {
  const [, address = "", length] = /^(.+)\/(\d+)$/.exec(text) ?? [];
  return parseIp(address) !== undefined && Number(length) <= addressBits(address);
}

/** Finds the engines' networks on a host that runs no follower. */
function networksByName(interfaces: HostLinks["interfaces"]): Network[] {
  return [...interfaces]
    .filter(([name]) => roleByName(name) === "containers")
    .map(([bridge, cidrs]) => {
      const subnets = cidrs.filter((cidr) => !cidr.startsWith("fe80:")).map(packetCidr);
      return { bridge, subnets, localSubnets: subnets };
    });
}
