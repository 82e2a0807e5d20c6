import { readFileSync } from "node:fs";
import { networkInterfaces, platform } from "node:os";
import { interfaceAddresses, parseV6 } from "@ringwall/addresses";

/**
 * Returns a function that reads this host's addresses. Node omits interfaces without a carrier, so
 * a previously seen address is kept for as long as the kernel has it. Otherwise peers would block a
 * host whose cable was briefly unplugged.
 */
export function createAddressReader(): () => readonly string[] {
  let former: readonly string[] = [];
  return () => {
    const found = interfaceAddresses(networkInterfaces());
    const missing = former.filter((address) => !found.includes(address));
    former = [...found, ...(platform() === "linux" ? missing.filter(isLocalAddress) : [])].sort();
    return former;
  };
}

/** True if this Linux host still has a socket's source address, even on an interface without a carrier. */
export function hasSourceAddress(source: string): boolean {
  const address = source.replace(/^::ffff:(?=\d+\.)|%.*$/g, "");
  const listed = Object.values(networkInterfaces()).flat();
  return listed.some((each) => each?.address === address) || isLocalAddress(address);
}

/** True if the kernel has this address as a local address. */
function isLocalAddress(cidr: string): boolean {
  const [address = ""] = cidr.split("/");
  const v6 = parseV6(address)?.toString(16).padStart(32, "0");
  const [list, held] =
    v6 === undefined
      ? ["/proc/net/fib_trie", new RegExp(`-- ${address}\\n\\s+/32 host LOCAL`)]
      : ["/proc/net/if_inet6", new RegExp(v6)];
  return held.test(readFileSync(list, "utf8"));
}
