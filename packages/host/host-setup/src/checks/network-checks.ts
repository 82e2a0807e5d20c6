import type { ConntrackUsage } from "@ringwall/agent";
import { type HostNetwork, isPrivate } from "@ringwall/host-network";
import { agentSetting, type Variables } from "../agent-settings.ts";
import { type Check, fail, ok, warn, warnBetweenHosts } from "./check.ts";

const CONNTRACK_WARN_PERCENT = 80;
/** A full table hovers just below its limit, because entries expire all the time. */
const CONNTRACK_FULL_PERCENT = 99;

/** Reports how full the connection tracking table is. */
export function conntrackCheck(usage: ConntrackUsage | undefined): Check {
  const subject = "conntrack table";
  if (usage === undefined)
    return ok(subject, "not loaded; the agent turns on connection tracking in every mode");
  const { entries, limit } = usage;
  if (limit === 0) return ok(subject, `${entries} entries, no limit`);
  const percent = Math.floor((entries * 100) / limit);
  const found = `${entries} of ${limit} entries (${percent}%)`;
  const todo = "raise the sysctl net.netfilter.nf_conntrack_max";
  if (percent >= CONNTRACK_FULL_PERCENT) return fail(subject, `${found}: full`, todo);
  return percent >= CONNTRACK_WARN_PERCENT ? warn(subject, found, todo) : ok(subject, found);
}

/**
 * Warns if this host's agent reports container bridge addresses. Many hosts share such an address,
 * so a rule that allows this host would also allow that address on every peer.
 */
export function addressCheck(environment: Variables, { links, bridges }: HostNetwork): Check {
  const subject = "addresses";
  if (links.length === 0)
    return warn(subject, "not checked: the interfaces cannot be read", "see the check of netlink");
  const configured = configuredAddresses(environment);
  const isReported = (address: string) => configured.length === 0 || configured.includes(address);
  const claimed = links
    .filter(({ name }) => isPrivate(bridges.get(name)))
    .flatMap(({ name, addresses = [] }) =>
      addresses
        .filter(({ address, isGlobal }) => isGlobal && isReported(address))
        .map(({ address }) => `${address} (${name})`),
    );
  return claimed.length === 0
    ? ok(subject, "this host reports no container bridge address as its own")
    : warnBetweenHosts(
        subject,
        `container bridges claimed: ${claimed.join(", ")}`,
        "list only the host's real addresses in RINGWALL_ADDRESSES",
      );
}

/** Bare addresses of RINGWALL_ADDRESSES, from the environment or the packaged agent's settings. */
function configuredAddresses(environment: Variables): string[] {
  return agentSetting(environment, "RINGWALL_ADDRESSES")
    .split(",")
    .map((entry) =>
      entry
        .trim()
        .replace(/\/\d+$/, "")
        .toLowerCase(),
    )
    .filter((entry) => entry !== "");
}
