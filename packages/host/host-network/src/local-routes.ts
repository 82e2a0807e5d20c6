/** Reads /proc, because its callers are synchronous, or run without netlink. */
import { readFileSync } from "node:fs";
import { formatIp, packetCidr } from "@ringwall/addresses";

/**
 * Reads the prefixes that the kernel delivers locally in this process's network namespace. Unlike Node's
 * list, they include local routes, and interfaces without a carrier.
 */
export function readLocalRoutes(): string[] {
  const read = (file: string) => {
    try {
      return readFileSync(`/proc/net/${file}`, "utf8");
    } catch {
      // The kernel has no IPv6.
      return "";
    }
  };
  const table = /^Local:\n((?: .*\n)*)/m.exec(read("fib_trie"))?.[1] ?? "";
  const routes = [...table.matchAll(/-- ([\d.]+)\n((?: +\/\d+ .*\n)+)/g)].flatMap(
    ([, address, types = ""]) =>
      [...types.matchAll(/\/(\d+) host LOCAL/g)].map(([, length]) => `${address}/${length}`),
  );
  const ip6 = [...read("if_inet6").matchAll(/^\w{32}/gm)].map(([hex]) =>
    formatIp((hex.match(/.{4}/g) ?? []).map((group) => Number.parseInt(group, 16))),
  );
  return [...routes, ...ip6.map(packetCidr)];
}
