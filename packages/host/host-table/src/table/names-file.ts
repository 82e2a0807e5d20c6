import type { OutboundRoute } from "@ringwall/wire";

/** Domain of outbound service names. `.internal` is reserved for private use. */
export const NAMES_DOMAIN = "ringwall.internal";

/** The name under which a workload calls an outbound service: `<service>.<namespace>.<domain>`. */
export function outboundName(outbound: string): string {
  const [namespace = "", service = ""] = outbound.split("/");
  return `${service}.${namespace}.${NAMES_DOMAIN}`;
}

/**
 * Formats the virtual addresses of outbound services as a hosts file, for `/etc/hosts`, dnsmasq's
 * `addn-hosts` or CoreDNS's `hosts`. Skips service keys that are not valid host names.
 */
export function namesFile(
  routes: readonly Pick<OutboundRoute, "outbound" | "virtualAddressV4" | "virtualAddressV6">[],
  heading = "Outbound services of this workload, written by the Ringwall agent.",
): string {
  const lines = routes
    .filter(({ outbound }) => /^[a-z0-9-]+\/[a-z0-9-]+$/.test(outbound))
    .flatMap(({ outbound, virtualAddressV4, virtualAddressV6 }) =>
      [virtualAddressV4, virtualAddressV6]
        .filter((address) => address !== "")
        .map((address) => `${address} ${outboundName(outbound)}`),
    );
  return [`# ${heading}`, ...lines, ""].join("\n");
}
