/** Decides which of the host's ports are docker-proxy's, also after Docker's rules have been flushed. */
import { familyOf } from "@ringwall/nftables";
import { ANY_ADDRESS, isWildcard, type ProxiedPort } from "../table/published-ports.ts";
import type { DockerSurvey, Listener } from "./docker-survey.ts";

/** A port, with the inodes of the sockets that listened there while Docker had a rule for it. */
export interface KnownPort extends ProxiedPort {
  readonly inodes: readonly number[];
}

type HostPort = Omit<ProxiedPort, "address">;

/** True if a packet can be meant for both. */
export function overlaps(one: HostPort, other: HostPort): boolean {
  const addresses = [one.hostAddress, other.hostAddress];
  return (
    one.hostPort === other.hostPort &&
    one.protocol === other.protocol &&
    familyOf(one.hostAddress) === familyOf(other.hostAddress) &&
    (one.hostAddress === other.hostAddress || addresses.some(isWildcard))
  );
}

/**
 * Returns the ports that are known after a survey. One without a rule stays while its proxy runs. If
 * nothing listens there, it stays for the container's next start, unless that has other ports.
 */
export function updateKnownPorts(
  known: readonly KnownPort[],
  { rules = [], listeners = [] }: DockerSurvey,
): KnownPort[] {
  const listenersAt = (port: HostPort) => listeners.filter((each) => overlaps(each, port));
  // Docker has no rule for the IPv6 callers of a container without IPv6.
  const twins = rules.flatMap((rule) => {
    const twin = { ...rule, hostAddress: ANY_ADDRESS.ip6 };
    if (rule.hostAddress !== ANY_ADDRESS.ip || rules.some((each) => overlaps(each, twin)))
      return [];
    const [own, other] = [listenersAt(rule)[0]?.cgroup, listenersAt(twin)[0]?.cgroup];
    return own !== undefined && other !== undefined && own !== other ? [] : twin;
  });
  const current = [...rules, ...twins].map((port) => ({
    ...port,
    inodes: listenersAt(port).map(({ inode }) => inode),
  }));
  const kept = known.filter((port) => {
    if (current.some((each) => overlaps(each, port))) return false;
    const listening = listenersAt(port);
    return listening.length === 0
      ? !current.some(({ address }) => address === port.address)
      : listening.some(({ inode }) => port.inodes.includes(inode));
  });
  return [...current, ...kept];
}

/**
 * Returns a listener that may be docker-proxy at a port that is not known. `cgroup` is Docker's, if that is
 * known, and `explained` has the sockets that existed when its rules were last read.
 */
export function findUnknownProxy(
  known: readonly HostPort[],
  { rules, listeners = [] }: DockerSurvey,
  cgroup: string | undefined,
  explained: ReadonlySet<number>,
): Listener | undefined {
  return listeners.find((listener) => {
    if (!listener.isRoot || /^(127\.|::1$)/.test(listener.hostAddress)) return false;
    if (known.some((port) => overlaps(port, listener))) return false;
    const isDockers = cgroup && listener.cgroup ? listener.cgroup === cgroup : undefined;
    // Only a port that is published for IPv6 alone can lack a rule.
    if (isDockers === true && listener.isIpv6Only) return true;
    return rules === undefined && isDockers !== false && !explained.has(listener.inode);
  });
}
