/** The folder on a host that holds the programs and their runtime. */
export const HOME = "/opt/ringwall";

/** The agent's configuration, which an upgrade never overwrites. */
export const CONFIGURATION = "/etc/ringwall/agent.env";

/** The revision of the .deb and the .rpm, which follows the version in their names. */
export const REVISION = "1";

export const SUMMARY = "Enforces this host's Ringwall policy in nftables";

export const DESCRIPTION = [
  "The agent enforces its workload's policy, which stays in force when the agent",
  "stops and when the package is removed. The package also contains the ringwall",
  "CLI, the control plane, nats-server and a private Node.js runtime.",
];

/** The files that the .deb and the .rpm install. */
export interface HostTree {
  /** Staging folder that represents the host's root directory. */
  readonly folder: string;
  readonly version: string;
  /** Paths of the files outside of HOME. */
  readonly systemFiles: readonly string[];
  /** Oldest glibc that the bundled binaries run on. */
  readonly glibc: string;
}

/** Returns the names that Debian and RPM use for the architecture of the running Node. */
export function architecture(): { readonly debian: string; readonly rpm: string } {
  if (process.arch === "x64") return { debian: "amd64", rpm: "x86_64" };
  if (process.arch === "arm64") return { debian: "arm64", rpm: "aarch64" };
  throw new Error(`host packages are built on x64 or arm64, not on ${process.arch}`);
}
