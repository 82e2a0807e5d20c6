/** Checks what `--routed` needs and Ringwall does not install: routes, and a way through Docker's filter. */

import { spawnSync } from "node:child_process";
import { isIpv6 } from "@ringwall/addresses";
import { isInPool, parseRoutedPool } from "@ringwall/agent";
import { messageOf } from "@ringwall/basics";
import type { RouteTable } from "@ringwall/host-network";
import { readHostFacts, type WorkloadRecord, type WorkloadStatus } from "@ringwall/wire";
import { agentSetting, type Variables } from "../agent-settings.ts";
import { type Check, fail, listed, ok, warn } from "./check.ts";

/** Runs a program on this machine. Returns its output, or undefined if it fails. */
export type ReadCommand = (program: string, ...args: string[]) => string | undefined;

/** A prefix of a host's pool. */
interface PoolPrefix {
  readonly host: string;
  readonly prefix: string;
}

const SUBJECT = "routed pool";
const OUTPUT_LIMIT_BYTES = 64 * 1024 * 1024;
const RECREATE = "in /etc/docker/daemon.json, restart Docker, and create the networks again";

export const readCommand: ReadCommand = (program, ...args) => {
  const run = spawnSync(program, args, { encoding: "utf8", maxBuffer: OUTPUT_LIMIT_BYTES });
  return run.status === 0 ? run.stdout : undefined;
};

/** Checks this host's own pool, if it has one. */
export function ownPoolChecks(
  environment: Variables,
  routes: RouteTable,
  read: ReadCommand = readCommand,
): Check[] {
  try {
    const pool = parseRoutedPool(agentSetting(environment, "RINGWALL_ROUTED"));
    return pool.map((prefix) => checkOwnPrefix(prefix, routes.linksWithin([prefix]), read));
  } catch (error) {
    return [fail(SUBJECT, messageOf(error), "correct RINGWALL_ROUTED")];
  }
}

function checkOwnPrefix(prefix: string, bridges: readonly string[], read: ReadCommand): Check {
  const [family, iptables, version] = isIpv6(prefix)
    ? ["ip6", "ip6tables", 6]
    : ["ip", "iptables", 4];
  if (bridges.length === 0) {
    const todo = `set the engine's "default-address-pools" to it (docs/setup/containers.md)`;
    return warn(SUBJECT, `no network of this host is in ${prefix}`, todo);
  }
  const saved = read(`${iptables}-save`);
  const chains = bridges.flatMap(
    (bridge) =>
      read("nft", "list", "chain", family, "docker-bridges", `filter-forward-in__${bridge}`) ?? [],
  );
  if (saved === undefined && chains.length === 0)
    return warn(SUBJECT, `cannot read the engine's rules for ${prefix}`, "run doctor as root");
  // From version 28 on, Docker drops such packets before they reach DOCKER-USER.
  const dropped = [...(saved ?? "").matchAll(/^-A PREROUTING -d (\S+) ! -i \S+ -j DROP$/gm)];
  const dropsEarly = dropped.some(([, address = ""]) => isInPool([prefix], address));
  const found = `Docker drops calls from other hosts to ${prefix}`;
  if (
    dropsEarly ||
    chains.some((chain) => /UNPUBLISHED PORT DROP/.test(chain) && !/meta mark/.test(chain))
  ) {
    const option = `"com.docker.network.bridge.gateway_mode_ipv${version}": "nat-unprotected"`;
    return warn(SUBJECT, found, `set "default-network-opts": {"bridge": {${option}}} ${RECREATE}`);
  }
  const rule = `DOCKER-USER ! -s ${prefix} -d ${prefix} -j ACCEPT`;
  const isUnprotected = (bridge: string) =>
    saved?.includes(`-A DOCKER ! -i ${bridge} -o ${bridge} -j ACCEPT`);
  if (
    saved?.includes(":DOCKER-USER ") &&
    !saved.includes(`-A ${rule}`) &&
    !bridges.every(isUnprotected)
  )
    return warn(SUBJECT, found, `run now and at each boot: ${iptables} -I ${rule}`);
  return ok(SUBJECT, `${prefix} on ${listed(bridges)}`);
}

/** Checks that no two hosts share a pool, and that this machine has a route to each. */
export function fleetPoolChecks(
  statuses: readonly Pick<WorkloadStatus, "workload" | "facts">[],
  records: readonly Pick<WorkloadRecord, "id" | "addresses">[],
  routes: RouteTable,
): Check[] {
  const all = statuses.flatMap(({ workload: host, facts }) =>
    reportedPool(readHostFacts(facts).routedPool).map((prefix) => ({ host, prefix })),
  );
  if (all.length === 0) return [];
  const overlaps = (a: PoolPrefix, b: PoolPrefix) =>
    a.host !== b.host && (isInPool([a.prefix], b.prefix) || isInPool([b.prefix], a.prefix));
  const shared = all.filter((each) => all.some((other) => overlaps(each, other)));
  if (shared.length > 0) {
    const names = listed(shared.map(({ host, prefix }) => `${host} (${prefix})`));
    return [fail("routed pools", `overlap: ${names}`, "give each host its own RINGWALL_ROUTED")];
  }
  // A route other than the default one leads to the prefix, or it is this machine's own.
  const hasRoute = (prefix: string) =>
    routes.lookUp(prefix)?.isHostRoute === false || routes.linksWithin([prefix]).length > 0;
  const missing = all.filter(({ prefix }) => !hasRoute(prefix));
  if (missing.length === 0) return [ok("routed pools", listed(all.map(({ prefix }) => prefix)))];
  return missing.map(({ host, prefix }) => {
    const others = new Set(records.flatMap(({ id, addresses }) => (id === host ? [] : addresses)));
    const via = records
      .find(({ id }) => id === host)
      ?.addresses.find(
        (each) => isIpv6(each) === isIpv6(prefix) && !isInPool([prefix], each) && !others.has(each),
      );
    return warn(
      "routed pools",
      `this machine has no route of its own to the containers of ${host}`,
      `on your router, or on every other host: ip route add ${prefix} via ${via ?? "ADDRESS"}`,
    );
  });
}

/** A fact comes from an agent, so it may be anything. */
function reportedPool(prefixes: readonly string[]): readonly string[] {
  try {
    return parseRoutedPool(prefixes.join());
  } catch {
    return [];
  }
}
