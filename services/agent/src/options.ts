import { BACKENDS, DRIFT_MS, NRI_SOCKET } from "@ringwall/agent";
import { choice, count, type OwnValues, ownOptions, text } from "@ringwall/bus";

export const DEFAULT_DNS_GRACE = "10m";

/** The agent's options, in addition to those of every service. An empty string means "not set". */
export const AGENT_OPTIONS = ownOptions("RINGWALL_", {
  workload: text("", "id of this host's workload"),
  node: text("", "name of this Kubernetes node, instead of --workload"),
  estate: text("", "file that lists several workloads, instead of --workload"),
  stateDir: text("/var/lib/ringwall", "directory of the stored policies"),
  backend: choice(
    "nftables",
    BACKENDS,
    "where policies take effect: nftables, or file, which enforces nothing and is the default with --estate",
  ),
  annotations: text(
    "",
    "file of endpoint annotations (JSON or key=value), shared or for each service",
  ),
  addresses: text("", "addresses, comma-separated (default: the host's own)"),
  services: text("", "services that this host provides (namespace/name), comma-separated"),
  outbounds: text("", "services that this host calls (namespace/name), comma-separated"),
  hostsFile: text(
    "",
    "hosts file to keep the names of those services in, where the unit ringwall-hosts does not run",
  ),
  fallbackPorts: text(
    "ssh",
    "ports that stay open until a rule lists or denies them: ssh,tcp/10250,… or a file; ssh means the ports of sshd",
  ),
  alwaysAccept: text("", "what no rule can deny: vrrp,tcp/22@10.0.0.0/24,… or a file"),
  alwaysSend: text(
    "",
    "what outbound rules never deny, besides NATS and DNS to the resolvers: udp/123@10.0.0.1,… or a file; no-dns removes DNS",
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
    "yes",
    ["yes", "no"],
    "no: keep the open connections that a new policy denies, to drain them by hand",
  ),
  driftIntervalMs: count(
    DRIFT_MS,
    { least: 100, most: DRIFT_MS },
    "interval between checks of the kernel's rules against the policy",
  ),
  flowIntervalMs: count(
    0,
    { most: 60_000 },
    "interval between readings of observed flows; 0: one minute, or two on a slow host",
  ),
  flowExact: text("", "public CIDRs whose flows are recorded per source address, comma-separated"),
  dnsResolvers: text(
    "auto",
    "resolvers whose answers open rules by domain name, comma-separated: addresses, auto (those of resolv.conf and systemd-resolved)",
  ),
  dnsGrace: text(
    DEFAULT_DNS_GRACE,
    "how long a learned address stays open after its TTL: 0s to 1d",
  ),
  dnsObserve: choice(
    "no",
    ["yes", "no"],
    "yes: add domain names to outbound flows even if no rule has a domain",
  ),
  guests: text("", "file that lists this host's VMs with their addresses"),
  pods: choice(
    "off",
    ["off", "auto", "nri", "registry"],
    "enforce this node's pods, with addresses from: nri, auto (NRI, or exit if it is off), registry (new pods start open)",
  ),
  nriSocket: text(NRI_SOCKET, "the container runtime's NRI socket"),
  exemptNamespaces: text(
    "ringwall,kube-system",
    "namespaces whose pods are open until their policy arrives, comma-separated",
  ),
  bootGate: choice(
    "no",
    ["yes", "no", "open", "install"],
    "yes: install a CNI plugin that holds pods after a reboot until the rules are loaded; open: leave the installation to a process with install, which runs no agent",
  ),
  cniConfigDir: text(
    "/etc/cni/net.d",
    "the runtime's CNI configuration directory, for the boot gate",
  ),
  cniBinDir: text("/opt/cni/bin", "the runtime's directory of CNI plugins, for the boot gate"),
  nodeShell: text("/bin/sh", "where the agent sees the node's /bin/sh, which runs the boot gate"),
  guestNetworks: text(
    "",
    "CIDRs that only this host's guests use, comma-separated (default: the node's pod CIDRs)",
  ),
  routed: text(
    "",
    "CIDRs unique to this host whose containers keep their addresses in calls to the fleet, comma-separated",
  ),
  anySource: text(
    "",
    "guests that may send from other workloads' addresses, comma-separated; an id may end in *",
  ),
  closeUnknown: choice(
    "auto",
    ["auto", "always"],
    "when guests without a policy are closed: always, auto (once a guest is enforced, except in open namespaces)",
  ),
});

/** The agent's option values, parsed from flags and environment variables. */
export type AgentOptions = OwnValues<typeof AGENT_OPTIONS>;
