import { BACKENDS } from "@ringwall/agent";
import { choice, count, type OwnValues, ownOptions, text } from "@ringwall/bus";

/** The agent's options, in addition to those of every service. An empty string means "not set". */
export const AGENT_OPTIONS = ownOptions("RINGWALL_", {
  workload: text("", "id of this host's workload"),
  node: text("", "name of this Kubernetes node, instead of --workload"),
  estate: text("", "file that lists several workloads, instead of --workload"),
  stateDir: text("/var/lib/ringwall", "directory of the stored policies"),
  backend: choice("file", BACKENDS, "where policies take effect: nftables, file"),
  annotations: text("", "file of endpoint annotations (JSON or key=value)"),
  addresses: text("", "addresses, comma-separated (default: the host's own)"),
  services: text("", "services that this host provides (namespace/name), comma-separated"),
  outbounds: text("", "services that this host calls (namespace/name), comma-separated"),
  alwaysAccept: text("", "ports and protocols that stay open: tcp/22,vrrp,… or a file"),
  alwaysSend: text(
    "",
    "what outbound rules never deny, besides DNS and NATS: udp/123,… or a file; no-dns removes DNS",
  ),
  connections: count(
    1,
    { least: 1, most: 1000 },
    "number of NATS connections shared by the workloads",
  ),
  nft: text("nft", "nft binary that checks and loads scripts"),
  logPerSecond: count(
    1,
    { most: 1000 },
    "log limit for packets that no rule allows, per second; 0 disables logging",
  ),
  cutEstablished: choice(
    "no",
    ["yes", "no"],
    "yes: cut established connections that a new policy does not allow (needs conntrack)",
  ),
  flowExact: text("", "public CIDRs whose flows are recorded per source address, comma-separated"),
});

/** The agent's option values, parsed from flags and environment variables. */
export type AgentOptions = OwnValues<typeof AGENT_OPTIONS>;
