import { spawnSync } from "node:child_process";
import { type ConntrackUsage, isContainerBridge } from "@ringwall/agent";
import { agentSetting } from "./agent-settings.ts";
import { type Check, fail, ok, warn } from "./check.ts";

const CONNTRACK_WARN_PERCENT = 80;
/** A full table hovers just below its limit, because entries expire all the time. */
const CONNTRACK_FULL_PERCENT = 99;
const LINKS_LIMIT_BYTES = 64 * 1024 * 1024;

/** The fields of `ip -json address` that are used here. */
interface Link {
  readonly ifname?: string;
  readonly addr_info?: readonly { readonly local?: string; readonly scope?: string }[];
}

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
export function addressCheck(environment: Readonly<Record<string, string | undefined>>): Check {
  const subject = "addresses";
  const links = listLinks();
  if (links === undefined) {
    return warn(
      subject,
      "`ip` is missing or failed: noticing a new address takes up to 10 s",
      "install the package iproute2 (iproute on Fedora and RHEL)",
    );
  }
  const configured = configuredAddresses(environment);
  const claimed = links
    .filter(({ ifname = "" }) => isContainerBridge(ifname))
    .flatMap(({ ifname, addr_info = [] }) =>
      addr_info
        .filter(({ scope }) => scope === "global")
        .filter(({ local = "" }) => configured.length === 0 || configured.includes(local))
        .map(({ local }) => `${local} (${ifname})`),
    );
  return claimed.length === 0
    ? ok(subject, "this host reports no container bridge address as its own")
    : warn(
        subject,
        `container bridges claimed: ${claimed.join(", ")}`,
        "list only the host's real addresses in RINGWALL_ADDRESSES",
      );
}

function listLinks(): readonly Link[] | undefined {
  const run = spawnSync("ip", ["-json", "address"], {
    encoding: "utf8",
    maxBuffer: LINKS_LIMIT_BYTES,
  });
  try {
    const links: unknown = run.status === 0 ? JSON.parse(run.stdout) : undefined;
    return Array.isArray(links) ? links : undefined;
  } catch {
    return undefined;
  }
}

/** Bare addresses of RINGWALL_ADDRESSES, from the environment or the packaged agent's settings. */
function configuredAddresses(environment: Readonly<Record<string, string | undefined>>): string[] {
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
