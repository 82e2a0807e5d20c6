/** Which DNS resolvers the agent trusts. */

import { readFileSync } from "node:fs";
import { formatIp, isMappedIpv4, parseIp } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import { MAX_RESOLVERS } from "@ringwall/domain-names";

export const RESOLV_CONF = "/etc/resolv.conf";

/** Has systemd-resolved's upstreams. Its NSS clients send no packets to its stub. */
export const RESOLVED_CONF = "/run/systemd/resolve/resolv.conf";

const SYSTEM_FILES = [RESOLV_CONF, RESOLVED_CONF];

/** The value of `--dns-resolvers`. */
export interface ResolverSources {
  readonly addresses: readonly string[];
  /** Files in the format of resolv.conf. */
  readonly files: readonly string[];
}

/** Parses addresses and the word `auto`. Throws AgentError `option-invalid`. */
export function parseResolvers(text: string): ResolverSources {
  const entries = text.split(/[\s,]+/).filter(Boolean);
  const addresses = new Set<string>();
  for (const entry of entries.filter((each) => each !== "auto")) {
    const address = readAddress(entry);
    if (address === undefined) {
      throw invalid(`"${entry}" is neither auto nor a resolver's IP address, such as 10.0.0.53`);
    }
    addresses.add(address);
  }
  if (addresses.size > MAX_RESOLVERS) {
    throw invalid(`give at most ${MAX_RESOLVERS} addresses, not ${addresses.size}`);
  }
  const isAuto = entries.length === 0 || entries.includes("auto");
  return { addresses: [...addresses], files: isAuto ? SYSTEM_FILES : [] };
}

/**
 * Returns a function that reads the current resolvers, sorted. A resolver stays for one more
 * reading, because a file that is being rewritten may lack it.
 */
export function createResolverReader(
  { addresses, files }: ResolverSources,
  links?: { readonly servers: readonly string[] },
): () => string[] {
  let previous: readonly string[] = [];
  return () => {
    const found = [...files.flatMap(readNameservers), ...linkAddresses(links?.servers ?? [])];
    const all = new Set([...addresses, ...found, ...previous]);
    previous = found;
    return [...all].slice(0, MAX_RESOLVERS).sort();
  };
}

/** Returns the addresses in the words of `resolvectl`, such as `[fe80::1]:53%3#dns.example`. */
export function linkAddresses(words: readonly string[]): string[] {
  return words.flatMap(
    (word) => readAddress(word.replace(/[%#].*|^\[|\].*|(?<=\.\d+):\d+/g, "")) ?? [],
  );
}

/** Returns the addresses in a file of the format of resolv.conf. */
export function readNameservers(file: string): string[] {
  try {
    const lines = readFileSync(file, "utf8").matchAll(/^nameserver[ \t]+([^\s#;]+)/gm);
    return [...lines].flatMap(([, address = ""]) => readAddress(address.replace(/%.*/, "")) ?? []);
  } catch {
    // The agent starts before the network, so the file may appear later.
    return [];
  }
}

/** Returns an address in the form that packets have. */
function readAddress(text: string): string | undefined {
  const groups = parseIp(text);
  if (groups === undefined || groups.every((group) => group === 0)) return undefined;
  return formatIp(isMappedIpv4(groups) ? groups.slice(-2) : groups);
}

function invalid(message: string): AgentError {
  return new AgentError("option-invalid", `--dns-resolvers: ${message}`);
}
