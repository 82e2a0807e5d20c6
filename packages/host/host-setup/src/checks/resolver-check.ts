/** Checks that enforcing this host would not cut its containers off from a resolver on their bridge. */

import { spawnSync } from "node:child_process";
import { readFile } from "node:fs/promises";
import { normalizeCidr } from "@ringwall/addresses";
import {
  type AlwaysAccept,
  containerListPath,
  evaluateFlows,
  parseAlwaysAccept,
  readContainerList,
} from "@ringwall/agent";
import { type HostNetwork, isPrivate } from "@ringwall/host-network";
import { readAdmittedProjects } from "@ringwall/rendered";
import { FlowVerdict, type WorkloadPolicy } from "@ringwall/wire";
import { agentSetting, type Variables } from "../agent-settings.ts";
import { type Check, listed, warn } from "./check.ts";

const DNS = { protocol: 17, port: 53 } as const;

/** An address of a container bridge at which a resolver listens. */
export interface BridgeResolver {
  readonly bridge: string;
  /** The bridge's subnet, as a canonical CIDR. */
  readonly subnet: string;
}

/** Checks this host's resolvers against its stored policy. */
export async function readResolverChecks(
  environment: Variables,
  policy: WorkloadPolicy,
  network: HostNetwork,
): Promise<Check[]> {
  const resolvers = findBridgeResolvers(network);
  if (resolvers.length === 0) return [];
  const name = "RINGWALL_CONTAINER_LIST";
  const reading = await readContainerList(
    containerListPath({ [name]: agentSetting(environment, name) }),
  );
  const networks = reading.kind === "valid" ? reading.list.networks : [];
  const followed = networks.flatMap(({ bridge, hasResolver }) => (hasResolver ? bridge : []));
  // The agent does not start with a list that it cannot read.
  const alwaysAccept = await readAlwaysAccept(environment).catch(() => []);
  return resolverChecks(resolvers, policy, alwaysAccept, followed);
}

async function readAlwaysAccept(environment: Variables): Promise<readonly AlwaysAccept[]> {
  const setting = agentSetting(environment, "RINGWALL_ALWAYS_ACCEPT");
  return parseAlwaysAccept(/^[./]/.test(setting) ? await readFile(setting, "utf8") : setting);
}

/** Lists the resolvers that listen at the address of a container bridge. Empty if `ss` fails. */
function findBridgeResolvers({ links, bridges }: HostNetwork): BridgeResolver[] {
  const run = spawnSync("ss", ["-Hlntu", `sport = :${DNS.port}`], { encoding: "utf8" });
  const sockets = (run.stdout ?? "").matchAll(/^(?:\S+ +){4}\[?([\da-f.:]+)\]?(?:%\S+)?:\d+ /gm);
  const listening = Array.from(sockets, ([, address]) => address);
  return links
    .filter(({ name }) => isPrivate(bridges.get(name)))
    .flatMap(({ name: bridge, addresses = [] }) =>
      addresses
        .filter(({ address, isGlobal }) => isGlobal && listening.includes(address))
        .map(({ address, length }) => ({ bridge, subnet: normalizeCidr(`${address}/${length}`) })),
    );
}

/** Warns of the resolvers that `policy` denies to their bridges. `followed` has the bridges whose resolver the follower lists. */
export function resolverChecks(
  resolvers: readonly BridgeResolver[],
  policy: WorkloadPolicy,
  alwaysAccept: readonly AlwaysAccept[],
  followed: readonly string[],
): Check[] {
  const exempt = readAdmittedProjects(policy).size > 0 ? followed : [];
  const denied = resolvers.filter(({ bridge, subnet }) => {
    const [source = "", length] = subnet.split("/");
    const flow = { ...DNS, source, length: Number(length) };
    const [result] = evaluateFlows(policy, alwaysAccept, [flow]);
    return !exempt.includes(bridge) && result?.verdict === FlowVerdict.NOT_ALLOWED;
  });
  if (denied.length === 0) return [];
  const bridges = listed(denied.map(({ bridge, subnet }) => `${bridge} (${subnet})`));
  return [
    warn(
      "container DNS",
      `no rule admits ${bridges} to the resolver there`,
      "lookups fail once this host is enforced; allow port 53 from that subnet (docs/setup/hosts.md)",
    ),
  ];
}
