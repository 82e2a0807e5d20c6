// The suites that `.ci/run` runs, in order. Plain JavaScript that runs on Node 20.
import { existsSync } from "node:fs";

/**
 * @typedef {object} Suite
 * @property {string} name
 * @property {string} description One line for `.ci/run --help`.
 * @property {string} command Run by `sh` in the checkout, with node_modules/.bin on PATH.
 * @property {string} [core] Arguments of `command` in the core tier.
 * @property {string} [full] Arguments in the full tier. Tests can also ask: test/support/tier.ts.
 * @property {"full" | "named"} [only] Leaves the suite out of the core tier, or out of both.
 * @property {string} [beside] Runs at the same time as this suite. One of the two should mostly wait.
 * @property {string} [cleanup] Run after `command`, also if that timed out or was interrupted.
 * @property {string[]} [packages] Debian packages that the suite needs.
 * @property {number} [timeoutMinutes] The suite fails after this time. Default: the run's limit.
 * @property {boolean} [singleCheck] The command prints no counts; its exit code is one result.
 * @property {boolean} [background] Runs at the lowest priority beside the other suites. Only for
 *   pure computation without deadlines.
 */

/** Debian's engine conflicts with Docker's own packages, so it is installed only if there is none. */
const DOCKER_TOOLS = [
  "busybox",
  "iptables",
  ...(existsSync("/usr/bin/dockerd") ? [] : ["docker.io"]),
];
const NETWORK_TOOLS = ["nftables", "iproute2", "conntrack", "iputils-ping"];

const ON_CLUSTER = {
  command:
    "bash scripts/ci/with-docker.sh bash scripts/kubernetes/with-cluster.sh vitest run --config test/release/kubernetes/cluster/vitest.config.ts",
  cleanup: "bash scripts/kubernetes/cluster.sh down --keep",
  packages: [...NETWORK_TOOLS, "iptables", "jq", "openssl", "procps"],
  timeoutMinutes: 40,
};

/** @type {readonly Suite[]} */
export const SUITES = [
  {
    name: "lint",
    description: "Biome on all code, and the import rules",
    command: "biome ci --colors=off --error-on-warnings . && node scripts/check-imports.ts",
    singleCheck: true,
    timeoutMinutes: 5,
  },
  {
    name: "types",
    description: "tsc on the sources",
    command: "tsc -p . && tsc -p packages/console && tsc -p test",
    singleCheck: true,
    timeoutMinutes: 5,
  },
  {
    name: "proto",
    description: "proto/ is compatible, and its generated code is current",
    command:
      "buf lint && buf breaking --against proto/baseline.binpb && sh scripts/check-generated.sh",
    singleCheck: true,
    timeoutMinutes: 5,
  },
  {
    name: "reference",
    description: "docs/reference is current",
    command: "node scripts/docs/reference.ts --check",
    timeoutMinutes: 5,
  },
  {
    name: "test",
    description: "npm test: unit and integration tests, and the main job",
    command: "npm test --silent",
    packages: ["nftables"],
    timeoutMinutes: 15,
  },
  {
    name: "slow",
    description: "the tests that are too slow for npm test",
    command: "npm test --silent -- --project 'slow*'",
    timeoutMinutes: 40,
  },
  {
    name: "separate",
    description: "end-to-end tests with one process for each service",
    command: "RINGWALL_E2E_SEPARATE=1 vitest run",
    core: "test/system/e2e/shop.test.ts",
    full: "test/system/e2e/shop.test.ts test/system/e2e/declared.test.ts",
    timeoutMinutes: 15,
  },
  {
    name: "kernel",
    description: "real nftables and packets in network namespaces (root)",
    command: "vitest run --config test/system/kernel/vitest.config.ts",
    packages: [
      ...NETWORK_TOOLS,
      ...DOCKER_TOOLS,
      "curl",
      "keepalived",
      "dnsmasq-base",
      "isc-dhcp-client",
      "ethtool",
      "systemd",
    ],
    timeoutMinutes: 60,
  },
  {
    name: "operations",
    description: "restores, rotations, documented commands and telemetry",
    command: "vitest run --config test/system/operations/vitest.config.ts",
    packages: ["ansible-core", "fish", "jq", "prometheus", "zsh"],
    timeoutMinutes: 30,
  },
  {
    name: "chaos",
    description: "real processes under faults",
    command: "node test/resilience/chaos/run.ts",
    beside: "install",
    core: "--size ci --core",
    full: "--size ci",
    timeoutMinutes: 20,
  },
  {
    name: "fuzz",
    description: "malformed input for every reader and service",
    command: "node test/resilience/fuzz/run.ts",
    core: "--seconds 12",
    full: "--seconds 120",
    timeoutMinutes: 10,
  },
  {
    name: "console",
    description: "the console in Chromium",
    command: "vitest run --config test/system/console/vitest.config.ts",
    // Ubuntu's package installs a snap. GitHub's runners have a Chromium that is not from a package.
    packages: existsSync("/usr/bin/chromium") ? [] : ["chromium"],
    timeoutMinutes: 15,
  },
  {
    name: "kubernetes",
    description: "the Helm chart and the Kubernetes manifests",
    command: "node test/release/kubernetes/run.ts",
    timeoutMinutes: 5,
  },
  {
    name: "packages",
    description: "the npm packages, installed outside the checkout",
    command: "node test/release/packages/run.ts",
    packages: [...NETWORK_TOOLS, "rpm"],
    timeoutMinutes: 20,
  },
  {
    name: "install",
    description: "host packages, installation and backup under systemd (root)",
    command: "vitest run --config test/release/install/vitest.config.ts",
    packages: [...NETWORK_TOOLS, "curl", "systemd", "rpm", "dropbear-bin", "openssh-client", "jq"],
    timeoutMinutes: 20,
  },
  {
    name: "containers",
    description: "the image and docker compose up",
    command: "bash scripts/ci/with-docker.sh node test/release/containers/run.ts",
    timeoutMinutes: 20,
  },
  {
    name: "cluster",
    description: "the chart and pods' packets on a real Kubernetes (root)",
    ...ON_CLUSTER,
  },
  {
    name: "cluster-ha",
    description: "the ha profile through drains and an upgrade (root)",
    ...ON_CLUSTER,
    command: `RINGWALL_TEST_PROFILE=ha RINGWALL_TEST_TIER=full ${ON_CLUSTER.command} churn`,
    only: "full",
  },
  {
    name: "cluster-grow",
    description: "from the small profile to ha, and back (root)",
    ...ON_CLUSTER,
    command: ON_CLUSTER.command.replace("vitest.config", "grow/vitest.config"),
    only: "full",
  },
  {
    name: "cluster-flannel",
    description: "the guide, the seeded test and recovery on an overlay (root)",
    ...ON_CLUSTER,
    command: `RINGWALL_CLUSTER_CNI=flannel RINGWALL_TEST_TIER=full ${ON_CLUSTER.command.replace("vitest.config", "flannel/vitest.config")}`,
    only: "full",
  },
  {
    name: "qemu",
    description: "tables, IPVS and domain names on Linux 5.10, 6.1 and 6.12 (root)",
    command: "vitest run --config test/system/qemu/vitest.config.ts",
    only: "full",
    packages: [
      ...NETWORK_TOOLS,
      "qemu-system-x86",
      "busybox",
      "cpio",
      "ipvsadm",
      "kmod",
      "xz-utils",
    ],
    timeoutMinutes: 40,
  },
  {
    name: "faults",
    description: "real packets while each part fails (root)",
    command: "node test/resilience/faults/run.ts",
    only: "full",
    packages: NETWORK_TOOLS,
    timeoutMinutes: 40,
  },
  {
    name: "rule-mutations",
    description: "the agreement tests catch injected bugs (root)",
    command: "node test/model/agreement/run-mutations.ts",
    only: "full",
    packages: NETWORK_TOOLS,
    timeoutMinutes: 40,
  },
  {
    name: "mutations",
    description: "the simulator's checks catch injected bugs",
    command: "node test/model/simulation/mutations/run.ts",
    only: "full",
  },
  {
    name: "soak",
    description: "resource use under steady change",
    command: "node test/resilience/soak/run.ts",
    core: "--minutes 60",
    only: "named",
  },
  {
    name: "simulation",
    description: "the simulator's corpus of seeds",
    command: "node test/model/simulation/main.ts",
    core: "--corpus --sample 8",
    full: "--corpus",
    background: true,
  },
  {
    name: "growth",
    description: "deleted workloads leave nothing in memory or in the store",
    command: "node test/resilience/growth/run.ts",
    full: "--rollouts 30",
    singleCheck: true,
    background: true,
  },
  {
    name: "differential",
    description: "the engine against the oracle on random histories",
    command: "node test/model/differential/run.ts",
    core: "--histories 150 --seed 100000",
    full: "--histories 1500 --seed 100000",
    background: true,
  },
  {
    name: "declared",
    description: "pull, plan and apply on random trees",
    command: "node test/model/declared/long.ts",
    core: "--trees 400 --seed 1",
    full: "--trees 4000 --seed 1",
    background: true,
  },
  {
    name: "agreement",
    description: "the oracle, the engine, explain and the matrix agree",
    command: "node test/model/agreement/run.ts",
    only: "full",
    background: true,
  },
];
