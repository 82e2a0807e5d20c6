/** Reads, without Docker's socket, which ports it publishes and what listens on the host. */

import type { ReadHostFile } from "@ringwall/host-network";
import {
  FAMILIES,
  type Family,
  familyOf,
  readGeneration,
  terseListCommand,
} from "@ringwall/nftables";
import type { PortProtocolName } from "@ringwall/wire";
import { ANY_ADDRESS, isPort, type ProxiedPort, toAddress } from "../table/published-ports.ts";
import { findLegacyNat } from "./legacy-nat.ts";
import { createTimedRunner, type RunListing } from "./timed-runner.ts";

export interface DockerHost {
  readonly nft: readonly string[];
  /** Returns the command that runs another program on the host. */
  readonly commandOf: (program: string) => readonly string[];
  readonly read: ReadHostFile;
}

/** A listening socket. One that serves both families appears twice. */
export interface Listener extends Omit<ProxiedPort, "address"> {
  readonly inode: number;
  readonly isRoot: boolean;
  /** True if it serves no IPv4. */
  readonly isIpv6Only: boolean;
  /** Undefined if the kernel or `ss` does not support this. */
  readonly cgroup: string | undefined;
}

export interface DockerSurvey {
  /** What Docker's DNAT rules publish. Undefined if they are missing or cannot be read. */
  readonly rules: readonly ProxiedPort[] | undefined;
  /** Undefined if `ss` fails. */
  readonly listeners: readonly Listener[] | undefined;
}

const SAVE = { ip: "iptables-save", ip6: "ip6tables-save" } as const;
const NFT_CHAIN = "docker-bridges nat-prerouting-and-output";

/** Where a rule has its protocol and port, the host's address and the container's. */
const SYNTAX = {
  iptables:
    /^-A DOCKER (?:.*?-d (?<host>[^/ ]+)\S* )?.*?-p (?<protocol>\w+) .*--dport (?<port>\d+) .*--to-destination \[?(?<to>[^\] ]+)\]?:\d/gm,
  nft: /^(?:.*?daddr (?<host>[\da-f.:]+) )?.*?(?<protocol>\w+) dport (?<port>\d+) .*dnat to \[?(?<to>[^\] ]+)\]?:\d/gm,
};

/** For each table in /proc/net, the local address and the inode of a listening socket. */
const LISTENING = {
  tcp: /^ *\d+: (\S+) \S+ 0A(?: +\S+){5} +(\d+)/gm,
  udp: /^ *\d+: (\S+) \S+ 07(?: +\S+){5} +(\d+)/gm,
};

/** True if Docker runs in the host's network namespace, according to the Unix sockets there. */
export async function hasDocker(read: ReadHostFile): Promise<boolean> {
  return /\/(docker\.sock|docker\/\S+|libnetwork\/\w+\.sock)$/m.test(
    (await read("/proc/net/unix")) ?? "",
  );
}

/** Never rejects. Only Docker's own chains count, because other DNAT rules have no proxy. */
export async function surveyDocker({ nft, commandOf, read }: DockerHost): Promise<DockerSurvey> {
  const run = createTimedRunner();
  const outputOf = async (...listing: Parameters<RunListing>) => {
    const result = await run(...listing).catch(() => undefined);
    return result?.ok ? result.output : undefined;
  };
  const readRules = async (family: Family) => {
    // Nothing shows that legacy rules have changed.
    const readVersion = async () =>
      (await findLegacyNat(read, family)) === "absent" ? readGeneration(nft) : undefined;
    const saved = (await outputOf(commandOf(SAVE[family]), ["-t", "nat"], readVersion)) ?? "";
    const chain = terseListCommand(`${family} ${NFT_CHAIN}`, "chain");
    const listed = await outputOf(nft, ["-nt", chain], () => readGeneration(nft));
    if (listed === undefined && !/^:DOCKER /m.test(saved)) return undefined;
    return [...parseDnatRules(saved, "iptables"), ...parseDnatRules(listed ?? "", "nft")];
  };
  // In this order, a proxy that starts in between is not taken for a program without a rule.
  const sockets = await outputOf(commandOf("ss"), ["-Hlntue"], () => readListenerVersion(read));
  const [ipv4, ipv6 = []] = await Promise.all(FAMILIES.map(readRules));
  return {
    rules: ipv4 && [...ipv4, ...ipv6],
    listeners: sockets === undefined ? undefined : parseListeners(sockets),
  };
}

/** Returns a text that changes whenever a socket starts or stops listening, which sends no event. */
async function readListenerVersion(read: ReadHostFile): Promise<string | undefined> {
  const sockets: string[] = [];
  for (const [protocol, pattern] of Object.entries(LISTENING)) {
    const ipv4 = await read(`/proc/net/${protocol}`);
    if (ipv4 === undefined) return undefined;
    const text = ipv4 + ((await read(`/proc/net/${protocol}6`)) ?? "");
    for (const [, local, inode] of text.matchAll(pattern)) sockets.push(`${local} ${inode}`);
  }
  return sockets.sort().join();
}

/** Parses Docker's rules, as `iptables-save` or nft prints them. */
export function parseDnatRules(text: string, syntax: keyof typeof SYNTAX): ProxiedPort[] {
  return [...text.matchAll(SYNTAX[syntax])].flatMap(
    ({ groups: { host, protocol, port, to } = {} }) => {
      const address = toAddress(to);
      const hostAddress = host ?? ANY_ADDRESS[familyOf(address ?? "")];
      return toProxiedPort({ protocol, hostAddress, hostPort: Number(port), address }) ?? [];
    },
  );
}

/** Returns the port that these fields describe, or undefined if one of them is invalid. */
export function toProxiedPort(fields: Readonly<Record<string, unknown>>): ProxiedPort | undefined {
  const { hostPort } = fields;
  const protocol = toProtocol(fields.protocol);
  const [hostAddress, address] = [toAddress(fields.hostAddress), toAddress(fields.address)];
  if (!protocol || !hostAddress || !address || !isPort(hostPort)) return undefined;
  return { protocol, hostAddress, hostPort, address };
}

/** Parses the output of `ss -Hlntue`. */
export function parseListeners(text: string): Listener[] {
  const lines = text.matchAll(/^(\w+) +\S+ +\d+ +\d+ +(\S+):(\d+) .*$/gm);
  return [...lines].flatMap(([line, name, local = "", port]) => {
    const protocol = toProtocol(name);
    if (protocol === undefined) return [];
    const own = local.replace(/%.*|[[\]]/g, "");
    const addresses = own === "*" ? Object.values(ANY_ADDRESS) : [toAddress(own) ?? []].flat();
    return addresses.map((hostAddress) => ({
      protocol,
      hostAddress,
      hostPort: Number(port),
      inode: Number(/ ino:(\d+)/.exec(line)?.[1] ?? 0),
      isRoot: !/ uid:[1-9]/.test(line),
      isIpv6Only: own !== "*" && familyOf(hostAddress) === "ip6",
      cgroup: / cgroup:(\/\S*)/.exec(line)?.[1],
    }));
  });
}

function toProtocol(name: unknown): PortProtocolName | undefined {
  return name === "tcp" || name === "udp" || name === "sctp" ? name : undefined;
}
