import { ms, type OwnValues, ownOptions, text } from "@ringwall/bus";
import { HEARTBEAT_MS } from "./limits.ts";

const BEAT = { least: 100, most: 3_600_000 };

/** The gateway's own flags and environment variables. */
export const OWN_OPTIONS = ownOptions("RINGWALL_", {
  agentsNatsUrl: text("", "NATS servers for agents, if separate from the control plane's"),
  heartbeatMs: ms(
    HEARTBEAT_MS,
    BEAT,
    "interval of agent heartbeats and gateway keepalives, in milliseconds",
  ),
});

/** Parsed values of the gateway's own options. */
export type GatewayOptions = OwnValues<typeof OWN_OPTIONS>;
