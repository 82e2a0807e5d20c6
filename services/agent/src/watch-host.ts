import { platform } from "node:os";
import { conntrackUsage } from "@ringwall/agent";
import { watchNetwork } from "@ringwall/host-network";
import type { Telemetry } from "@ringwall/telemetry";
import type { AgentOptions } from "./options.ts";

/** Events within this time cause one call, so an address that is replaced is not reported as missing. */
const COALESCE_MS = 200;

/**
 * Until `signal` aborts, calls `addressesChanged` on the kernel's address events. Also provides the gauges of the
 * connection tracking table. An agent that neither reports nor filters real addresses ignores the events.
 */
export function watchHost(
  options: AgentOptions,
  telemetry: Telemetry,
  addressesChanged: () => void,
  signal: AbortSignal,
): void {
  if (platform() !== "linux" || signal.aborted) return;
  if (options.backend === "nftables" || (options.addresses === "" && options.estate === "")) {
    const unwatch = watchNetwork(undefined, {
      // Node lists an interface's addresses only while the interface is up.
      parts: ["link", "address"],
      changed: addressesChanged,
      delayMs: COALESCE_MS,
      failed: (reason) =>
        telemetry.log.warn(
          { reason },
          "address events are unavailable, so address changes are reported late",
        ),
    });
    signal.addEventListener("abort", unwatch);
    // The monitor reports no change from before this call.
    addressesChanged();
  }
  if (options.backend === "nftables")
    telemetry.metrics.beforeCollection(() => recordConntrackUsage(telemetry));
}

function recordConntrackUsage({ metrics }: Telemetry): void {
  const usage = conntrackUsage();
  if (usage === undefined) return;
  metrics.gauge({ name: "ringwall_agent_conntrack_entries", value: usage.entries });
  metrics.gauge({ name: "ringwall_agent_conntrack_entries_limit", value: usage.limit });
}
