import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, readFileSync, statSync } from "node:fs";
import { platform, release } from "node:os";
import {
  type Casualty,
  conntrackUsage,
  KernelSupport,
  nftChecker,
  requireNetlink,
} from "@ringwall/agent";
import { messageOf, systemCode } from "@ringwall/basics";
import { NetworkReader, NO_NETWORK } from "@ringwall/host-network";
import type { Variables } from "../agent-settings.ts";
import { AGENT_STATE_DIRECTORY } from "../agent-unit.ts";
import { agentUnitChecks } from "./agent-unit-checks.ts";
import { type Check, fail, ok, warn } from "./check.ts";
import { containerChecks } from "./container-checks.ts";
import { readForwardChecks } from "./forward-check.ts";
import { guestSourceChecks } from "./guest-source-checks.ts";
import { versionCheck } from "./host-versions.ts";
import { addressCheck, conntrackCheck } from "./network-checks.ts";
import { type FileBackendChecks, policyChecks } from "./policy-checks.ts";
import { ownPoolChecks } from "./routed-checks.ts";

const WORLD_WRITABLE = 0o002;

/** A test ruleset with every kind of nft statement that a compiled policy uses. */
const PROBE = `table inet ringwall_doctor {
  set hosts { typeof ip saddr; elements = { 192.0.2.1 } }
  set nets { typeof ip6 saddr; flags interval; elements = { 2001:db8::/32 } }
  chain inbound {
    type filter hook input priority 0; policy accept;
    ct state established,related accept
    ip saddr @hosts tcp dport { 22, 8000-8010 } counter accept comment "probe"
    ip6 saddr @nets counter accept
    limit rate 1/second log prefix "ringwall: probe "
    ip daddr 224.0.0.0/4 igmp type membership-query accept
    ct status dnat counter drop
  }
  chain addressed {
    type filter hook prerouting priority -199; policy accept;
    ct state new fib daddr type local ct label set 127
  }
  chain published {
    type filter hook forward priority 0; policy accept;
    ct label 127 ip saddr @hosts meta l4proto 6 ct original proto-dst 80 counter accept
  }
  chain outbound {
    type nat hook output priority -100; policy accept;
    ip daddr 240.0.0.1 tcp dport 80 numgen random mod 2 < 1 dnat ip to 192.0.2.1
  }
}
`;

const CAP_NET_ADMIN = 1n << 12n;

/** True if an agent has run on this host. */
export function hasAgent(environment: Variables): boolean {
  return existsSync(environment.RINGWALL_STATE_DIR || AGENT_STATE_DIRECTORY);
}

/** True if this process has CAP_NET_ADMIN, as an agent needs. */
export function mayChangeFirewall(): boolean {
  if (platform() !== "linux") return false;
  const [, mask = "0"] = /^CapEff:\s*(\w+)/m.exec(readFileSync("/proc/self/status", "utf8")) ?? [];
  return (BigInt(`0x${mask}`) & CAP_NET_ADMIN) !== 0n;
}

/** Checks that this host can run an enforcing agent. */
export async function hostChecks(
  environment: Variables,
  fileBackendChecks: FileBackendChecks,
): Promise<readonly Check[]> {
  const stateDir = environment.RINGWALL_STATE_DIR || AGENT_STATE_DIRECTORY;
  const network = await new NetworkReader().inspect().catch(() => NO_NETWORK);
  return [
    ...(platform() === "linux"
      ? [
          versionCheck("kernel", release()),
          ...checkSystemdVersion(),
          checkNftVersion(),
          await checkNftStatements(),
          ...(await checkKernelOptions()),
          checkNetlink(),
          conntrackCheck(conntrackUsage()),
          addressCheck(environment, network),
          ...agentUnitChecks(),
          ...(hasAgent(environment) ? containerChecks(environment) : []),
          ...(await readForwardChecks(network)),
          ...guestSourceChecks(environment),
          ...ownPoolChecks(environment, network.routes),
          ...(await policyChecks(environment, stateDir, network, fileBackendChecks)),
        ]
      : [nonLinuxWarning()]),
    checkStateDirectory(stateDir),
  ];
}

function nonLinuxWarning(): Check {
  return warn(
    "kernel",
    `${platform()} ${release()}: no nftables`,
    "the CLI works; agents here can only use --backend file",
  );
}

/** Checks systemd only where it is the running init system; see sd_booted(3). */
function checkSystemdVersion(): Check[] {
  if (!existsSync("/run/systemd/system")) return [];
  const run = spawnSync("systemctl", ["--version"], { encoding: "utf8" });
  return run.status === 0 ? [versionCheck("systemd", run.stdout.split("\n")[0] ?? "")] : [];
}

function checkNftVersion(): Check {
  const run = spawnSync("nft", ["--version"], { encoding: "utf8" });
  return run.status === 0
    ? versionCheck("nft", run.stdout.trim())
    : warn("nft", "not installed", "install the package nftables on hosts that enforce policies");
}

function checkNetlink(): Check {
  try {
    requireNetlink();
    return ok("netlink", "an agent can open its sockets to the kernel");
  } catch (error) {
    return warn(
      "netlink",
      messageOf(error),
      "an agent needs Linux on x64 or arm64, and a sandbox that allows AF_NETLINK",
    );
  }
}

async function checkNftStatements(): Promise<Check> {
  const subject = "nft statements";
  const result = await nftChecker().check(PROBE);
  if ("unavailable" in result) {
    return warn(
      subject,
      result.unavailable,
      "run doctor as root, or with CAP_NET_ADMIN, to see whether an agent could enforce here",
    );
  }
  return result.ok
    ? ok(subject, "sets, intervals, counters, log, labels, nat with weights")
    : fail(subject, result.errorText, "load the kernel's nf_tables modules, or use a newer kernel");
}

const CASUALTIES: Readonly<Record<Casualty, string>> = {
  firewall: "no policy can be installed",
  "flush guard": "another program's flush opens this host until the agent has repaired it",
  "source checks": "rules name this host's addresses instead, and guests can forge theirs",
  routes: "calls through routes fail",
  "own endpoints": "routes cannot use this host's own published or redirected ports",
  "steady sockets": "a routed UDP socket may change its endpoint when kube-proxy resets its flow",
  logging: "denied packets are not logged",
};

/** `checkNftStatements` reports an nft that cannot be asked. */
async function checkKernelOptions(): Promise<Check[]> {
  const missing = await new KernelSupport(["nft"]).findMissing().catch(() => []);
  return missing.map(({ name, casualty }) =>
    (casualty === "firewall" ? fail : warn)(
      "kernel options",
      `${name} is missing: ${CASUALTIES[casualty]}`,
      casualty === "own endpoints"
        ? "if you need them, run the agent outside a user namespace"
        : "install its module, or update the kernel",
    ),
  );
}

/** Checks the permissions of the agent's state directory, if it exists. */
function checkStateDirectory(path: string): Check {
  const subject = "state directory";
  try {
    const { mode } = statSync(path);
    accessSync(path, constants.W_OK);
    return (mode & WORLD_WRITABLE) === 0
      ? ok(subject, path)
      : warn(subject, `${path} is world-writable`, `chmod o-w ${path}`);
  } catch (error) {
    const missing = systemCode(error) === "ENOENT";
    return missing
      ? ok(subject, `${path} does not exist; the agent creates it`)
      : warn(subject, `${path} can't be written`, "run the agent as the directory's owner");
  }
}
