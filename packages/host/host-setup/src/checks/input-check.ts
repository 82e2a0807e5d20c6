/** Finds firewalls that drop the inbound traffic which this host's policy allows. */
import {
  type BlockedTraffic,
  describeChain,
  type FirewallHook,
  findBlockedTraffic,
  INBOUND_HOOKS,
  managerOf,
  readFirewalls,
} from "@ringwall/agent";
import { type HostNetwork, interfaceAddresses } from "@ringwall/host-network";
import type { ExemptTraffic } from "@ringwall/rendered";
import { formatProtocolPorts, protocolName, type WorkloadPolicy } from "@ringwall/wire";
import { type Check, listed, MAX_LISTED, ok, warn } from "./check.ts";

const SUBJECT = "other firewalls";

/** Checks this host. Says nothing without the right to read its firewall, which `nft statements` reports. */
export async function readInputChecks(
  policy: WorkloadPolicy,
  { routes }: HostNetwork,
): Promise<Check[]> {
  const hooks = await readFirewalls(INBOUND_HOOKS);
  if (!hooks?.some(({ hook }) => hook === "input")) return [];
  return inputChecks(
    findBlockedTraffic(policy, hooks, { routes, addresses: interfaceAddresses() }),
  );
}

/** Returns a warning for each chain that drops allowed traffic. */
export function inputChecks(blocked: readonly BlockedTraffic[]): Check[] {
  if (blocked.length === 0) return [ok(SUBJECT, "none is known to drop what the policy allows")];
  return Array.from(
    Map.groupBy(blocked, ({ hook }) => hook),
    ([hook, own]) => {
      const traffic = own.map((each) => each.traffic);
      const found = `${describeChain(hook)} drops ${listed(traffic.map(describeTraffic))}, which Ringwall's policy allows`;
      const commands = traffic
        .slice(0, MAX_LISTED)
        .map((each) => `\`${allowCommand(hook, each)}\``);
      const more = traffic.length > MAX_LISTED ? " and so on" : "";
      const todo = `run ${commands.join(" and ")}${more}${afterwards(hook)}; or turn that firewall off once this host is enforced`;
      return warn(SUBJECT, found, todo);
    },
  );
}

function describeTraffic(traffic: ExemptTraffic): string {
  const ports = formatProtocolPorts(traffic, "protocol-first").join();
  if (traffic.peer === undefined) return ports;
  const family = traffic.peer.includes(":") ? "IPv6" : "IPv4";
  return isLimited(traffic) ? `${ports} from ${traffic.peer}` : `${ports} over ${family}`;
}

function isLimited({ peer }: ExemptTraffic): boolean {
  return peer !== undefined && !peer.endsWith("/0");
}

/** Returns the command that lets the traffic through a chain. */
function allowCommand(hook: FirewallHook, traffic: ExemptTraffic): string {
  const { tool, family, table, chain } = hook;
  const protocol = protocolName(traffic.protocol);
  const [{ start, end } = { start: 1, end: 65_535 }] = traffic.ports;
  const ports = (separator: string) => (start === end ? `${start}` : `${start}${separator}${end}`);
  const peer = isLimited(traffic) ? traffic.peer : undefined;
  const version = peer?.includes(":") ? "6" : "4";
  switch (managerOf(hook)) {
    case "ufw":
      return `ufw prepend allow proto ${protocol} from ${peer ?? "any"} to any port ${ports(":")}`;
    case "firewalld":
      return peer === undefined
        ? `firewall-cmd --permanent --add-port=${ports("-")}/${protocol}`
        : `firewall-cmd --permanent --add-rich-rule='rule family=ipv${version} source address=${peer} port port=${ports("-")} protocol=${protocol} accept'`;
    case undefined: {
      if (tool !== "nft") {
        const source = peer === undefined ? "" : ` -s ${peer}`;
        return `${tool.replace("ip", family)} -I ${chain}${source} -p ${protocol} --dport ${ports(":")} -j ACCEPT`;
      }
      const source = peer === undefined ? "" : ` ${version === "6" ? "ip6" : "ip"} saddr ${peer}`;
      const place = `${family} ${table} ${chain.replaceAll(/[^\w./-]/g, "?")}`;
      return `nft insert rule ${place}${source} ${protocol} dport ${ports("-")} accept`;
    }
  }
}

function afterwards(hook: FirewallHook): string {
  const manager = managerOf(hook);
  if (manager === "firewalld")
    return ", with `--zone` unless the caller is in the default zone, then `firewall-cmd --reload`";
  return manager === "ufw" ? "" : ", and add the same to the rules that the host loads at boot";
}
