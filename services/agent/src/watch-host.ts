import { platform } from "node:os";
import { AddressMonitor, conntrackUsage } from "@ringwall/agent";
import type { Telemetry } from "@ringwall/telemetry";
import type { AgentOptions } from "./options.ts";

const CONNTRACK_INTERVAL_MS = 10_000;

/**
 * Until `signal` aborts, calls `addressesChanged` on the kernel's address events and keeps the gauges of the
 * connection tracking table current. An agent that neither reports nor filters real addresses ignores the events.
 */
export function watchHost(
  options: AgentOptions,
  telemetry: Telemetry,
  addressesChanged: () => void,
  signal: AbortSignal,
): void {
  if (platform() !== "linux" || signal.aborted) return;
  if (options.backend === "nftables" || (options.addresses === "" && options.estate === "")) {
    const monitor = new AddressMonitor({
      changed: addressesChanged,
      failed: (reason) =>
        telemetry.log.warn(
          { reason },
          "address events are unavailable, so address changes are reported late; is iproute2 installed?",
        ),
    });
    signal.addEventListener("abort", () => monitor.stop());
  }
  if (options.backend === "nftables") {
    recordConntrackUsage(telemetry);
    const timer = setInterval(() => recordConntrackUsage(telemetry), CONNTRACK_INTERVAL_MS);
    signal.addEventListener("abort", () => clearInterval(timer));
  }
}

function recordConntrackUsage({ metrics }: Telemetry): void {
  const usage = conntrackUsage();
  if (usage === undefined) return;
  metrics.gauge({ name: "ringwall_agent_conntrack_entries", value: usage.entries });
  metrics.gauge({ name: "ringwall_agent_conntrack_entries_limit", value: usage.limit });
}
