import { getServers } from "node:dns";
import { lookup } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import type { FleetSnapshot } from "@ringwall/client";
import { residentsOf, tunnelsTo } from "@ringwall/client";
import { interfaceAddresses } from "@ringwall/host-network";
import { NAMESPACE_LABEL, NODE_LABEL, SERVICE_ACCOUNT_LABEL } from "@ringwall/kubernetes";
import { matches } from "@ringwall/labels";
import { containsCidr, type EffectiveWorkload, rulesetCompiler } from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import { carriesNatsInQuarantine, Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { findContext } from "../../../connection/context.ts";
import { COMPONENT_LABEL } from "../../../doctor/nats-access-check.ts";
import type { Globals } from "../../../globals.ts";

/** The pods through which a release must pass, by their names in the chart and the manifests. */
const CONTROL_PLANE_PODS = [
  "nats",
  "control-plane",
  "registrar",
  "renderer",
  "version-keeper",
  "agent-gateway",
];

/** A slow resolver must not delay an emergency. */
const LOOKUP_TIMEOUT_MS = 2_000;

/** A service that agents need in order to receive the release of a quarantine. */
export interface Infrastructure {
  readonly name: "NATS" | "DNS";
  readonly port: number;
  /** The servers that this machine uses, as host prefixes. */
  readonly servers: readonly string[];
  /** This machine's bare addresses, if it reaches the service on its own loopback interface. */
  readonly localAddresses?: readonly string[];
}

/** Returns NATS and DNS with the servers that this CLI uses. */
export async function findInfrastructure(globals: Globals): Promise<Infrastructure[]> {
  const resolved = await Promise.all(natsHosts(globals).filter(Boolean).map(resolve));
  const servers = resolved.flat().map(normalizeCidr);
  const isLocal = servers.some((server) => server.startsWith("127.") || server === "::1/128");
  const localAddresses = isLocal ? interfaceAddresses() : [];
  return [
    { name: "NATS", port: 4222, servers, localAddresses },
    { name: "DNS", port: 53, servers: getServers().map(normalizeCidr) },
  ];
}

function natsHosts(globals: Globals): string[] {
  try {
    return findContext(globals)
      .url.split(",")
      .flatMap((text) => {
        const server = text.trim();
        const url = server.includes("://") ? server : `nats://${server}`;
        return URL.canParse(url) ? [new URL(url).hostname.replace(/^\[|\]$/g, "")] : [];
      });
  } catch (error) {
    // An embedding program may have connected without a context.
    if (error instanceof OperatorError) return [];
    throw error;
  }
}

async function resolve(host: string): Promise<string[]> {
  const found = await Promise.race([
    lookup(host, { all: true }).catch(() => []),
    sleep(LOOKUP_TIMEOUT_MS, [], { ref: false }),
  ]);
  return found.map(({ address }) => address);
}

/**
 * Describes which of the hosts, and of the workloads on them, seem to run the control plane, NATS or
 * DNS: they are pods of this installation, this CLI uses one of their addresses, they register the
 * port, or a rule opens exactly that port on them.
 */
export function infrastructureLines(
  fleet: Pick<FleetSnapshot, "configuration" | "records" | "workloads">,
  hosts: readonly EffectiveWorkload[],
  infrastructure: readonly Infrastructure[],
): string[] {
  const { configuration, records, workloads } = fleet;
  const compiler = rulesetCompiler(configuration);
  const residents = new Set(residentsOf(fleet, new Set(hosts.map(({ workload }) => workload.id))));
  const cutOff = [...hosts, ...workloads.filter(({ workload }) => residents.has(workload.id))];
  const pods = controlPlanePods(workloads);
  return cutOff.flatMap(({ workload: { id, addresses, bridgeAddresses = [], rows }, labels }) => {
    const { host, node, guestNetworks = [] } = records.get(id) ?? {};
    const who = residents.has(id) ? `${id} on ${host || node}` : id;
    if (pods.has(id)) return [`${who} runs the control plane`];
    const opened = configuration.rulesets
      .filter(({ scope }) => matches(scope, labels))
      .flatMap((ruleset) => compiler.compile(ruleset))
      .filter(
        ({ direction, action, protocol }) =>
          direction === RuleDirection.INBOUND &&
          action === RuleAction.ALLOW &&
          (protocol === Protocol.TCP || protocol === Protocol.UDP),
      );
    return infrastructure.flatMap(({ name, port, servers, localAddresses = [] }) => {
      const address = addresses.find((each) => servers.includes(normalizeCidr(each)));
      if (address !== undefined) return [`${who} is your ${name} server ${address}`];
      const routed = servers.find((each) => guestNetworks.some((cidr) => containsCidr(cidr, each)));
      if (routed !== undefined) return [`${who} routes to your ${name} server ${routed}`];
      const isThisMachine = addresses.some(
        (each) => localAddresses.includes(each) && !bridgeAddresses.includes(each),
      );
      if (isThisMachine && bridgeAddresses.length > 0)
        return [`${who} is this machine, where ${name} may run in a container`];
      const serves =
        rows.some((row) => row.port === port || row.ports.includes(port)) ||
        // The baseline opens port 53 on every node, for a cache that serves only that node's pods.
        (!(name === "DNS" && NODE_LABEL in labels) &&
          opened.some(({ ports }) =>
            ports.some(({ start, end }) => start === port && end === port),
          ));
      return serves ? [`${who} serves port ${port} (${name})`] : [];
    });
  });
}

/** Describes the nodes that reach the control plane through a tunnel that a quarantine cuts as a whole. */
export function lostTunnelLines(
  { records, workloads }: Pick<FleetSnapshot, "records" | "workloads">,
  hosts: readonly EffectiveWorkload[],
): string[] {
  const addresses = [...controlPlanePods(workloads)].flatMap(
    (id) => records.get(id)?.addresses ?? [],
  );
  return hosts.flatMap(({ workload: { id } }) => {
    const [tunnel] = tunnelsTo(records.get(id), addresses).filter(
      (each) => !carriesNatsInQuarantine(each),
    );
    return tunnel === undefined
      ? []
      : `${id} will lose NATS, which it reaches through a ${tunnel.kind} tunnel; keep that tunnel's port open with agent.alwaysAccept and RINGWALL_ALWAYS_SEND`;
  });
}

/** Returns the control plane's pods. Their names are common, so a registrar must share their namespace. */
function controlPlanePods(workloads: readonly EffectiveWorkload[]): ReadonlySet<string> {
  const named = workloads.filter(({ labels }) =>
    CONTROL_PLANE_PODS.includes(labels[COMPONENT_LABEL] ?? ""),
  );
  const namespaces = named
    .filter(({ labels }) => labels[SERVICE_ACCOUNT_LABEL] === "registrar")
    .map(({ labels }) => labels[NAMESPACE_LABEL]);
  return new Set(
    named
      .filter(({ labels }) => namespaces.includes(labels[NAMESPACE_LABEL]))
      .map(({ workload }) => workload.id),
  );
}
