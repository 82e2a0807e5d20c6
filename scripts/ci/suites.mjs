// The suites that `.ci/run` runs, in order. Plain JavaScript that runs on Node 20.
import { existsSync } from "node:fs";

/**
 * @typedef {object} Suite
 * @property {string} name
 * @property {string} description One line for `.ci/run --help`.
 * @property {string} command Run by `sh` in the checkout, with node_modules/.bin on PATH.
 * @property {string} [arguments] Arguments of `command` for the whole suite.
 * @property {string} [core] Arguments of `command` in the core. Without them, the suite is not in the core.
 * @property {boolean} [onlyByName] Leaves the suite out of the full tier too.
 * @property {string} [beside] Runs at the same time as this suite. One of the two should mostly wait.
 * @property {string} [cleanup] Run after `command`, also if that timed out or was interrupted.
 * @property {string[]} [packages] Debian packages that the suite needs.
 * @property {string[]} [servers] Debian packages of servers, which only tests outside the core need. They are
 *   neither started nor enabled.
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
/** The tests use Compose 2 if the machine has it. Debian 12 has only Compose 1. */
const COMPOSE_AND_PODMAN = [
  "docker-compose",
  "podman",
  "podman-compose",
  "netavark",
  "aardvark-dns",
];
const NETWORK_TOOLS = ["nftables", "iproute2", "conntrack", "iputils-ping"];

const TAGGED = "--tags-filter=core";
const WITH_DOCKER = "bash scripts/ci/with-docker.sh";
const TURBO = "TURBO_TELEMETRY_DISABLED=1 turbo run --continue --output-logs=errors-only";

/** Runs the Vitest configuration in `folder`. `prefix` holds variables and wrappers. */
function vitest(folder, prefix = "") {
  const command = `${prefix} vitest run --config ${folder}/vitest.config.ts`.trim();
  return { command };
}

const onCluster = (folder, variables = "") => ({
  ...vitest(
    `test/release/kubernetes/${folder}`,
    `${variables} ${WITH_DOCKER} bash scripts/kubernetes/with-cluster.sh`,
  ),
  cleanup: "bash scripts/kubernetes/cluster.sh down --keep",
  packages: [...NETWORK_TOOLS, "iptables", "jq", "openssl", "procps"],
  timeoutMinutes: 60,
});

/** @type {readonly Suite[]} */
export const SUITES = [
  {
    name: "lint",
    core: "",
    description: "Biome on all code, and the import rules",
    command: "biome ci --colors=off --error-on-warnings . && node scripts/check-imports.ts",
    singleCheck: true,
    background: true,
  },
  {
    name: "types",
    core: "",
    description: "tsc on the sources of each package",
    command: `${TURBO} types`,
    singleCheck: true,
    background: true,
  },
  {
    name: "build",
    core: "",
    description: "each package and service builds",
    command: `${TURBO} build`,
    singleCheck: true,
    background: true,
  },
  {
    name: "proto",
    core: "",
    description: "proto/ is compatible, and its generated code is current",
    command:
      "buf lint && buf breaking --against proto/baseline.binpb && sh scripts/check-generated.sh",
    singleCheck: true,
    background: true,
  },
  {
    name: "reference",
    core: "",
    description: "docs/reference is current",
    command: "node scripts/docs/reference.ts --check",
    background: true,
  },
  {
    name: "test",
    core: "",
    description: "npm test: unit tests, a few on NATS, and one end-to-end run",
    command: "npm test --silent --",
    packages: ["nftables"],
    timeoutMinutes: 15,
  },
  {
    name: "integration",
    core: "",
    description: "the packages' other tests on a real nats-server",
    command: "npm test --silent -- --project 'integration*'",
    packages: ["nftables"],
    timeoutMinutes: 15,
  },
  {
    name: "slow",
    core: TAGGED,
    description: "the tests that are too slow for npm test",
    command: "npm test --silent -- --project 'slow*'",
    timeoutMinutes: 90,
  },
  {
    name: "separate",
    description: "end-to-end tests with one process for each service",
    command: "RINGWALL_E2E_SEPARATE=1 vitest run",
    arguments: "test/system/e2e/shop.test.ts test/system/e2e/declared.test.ts",
    timeoutMinutes: 15,
  },
  {
    name: "kernel",
    core: TAGGED,
    description: "real nftables and packets in network namespaces (root)",
    ...vitest("test/system/kernel"),
    packages: [
      ...NETWORK_TOOLS,
      ...DOCKER_TOOLS,
      ...COMPOSE_AND_PODMAN,
      "curl",
      "keepalived",
      "dnsmasq-base",
      "isc-dhcp-client",
      "ethtool",
      "systemd",
    ],
    servers: [
      "etcd-server",
      "nginx",
      "patroni",
      "postgresql",
      "python3-etcd",
      "redis-server",
      "ufw",
    ],
    timeoutMinutes: 90,
  },
  {
    name: "operations",
    core: TAGGED,
    description: "restores, rotations, documented commands and telemetry",
    ...vitest("test/system/operations"),
    packages: ["ansible-core", "fish", "jq", "prometheus", "zsh"],
    timeoutMinutes: 30,
  },
  {
    name: "chaos",
    core: "--size ci --only older-store",
    description: "real processes under faults",
    command: "node test/resilience/chaos/run.ts",
    beside: "containers",
    arguments: "--size ci",
    timeoutMinutes: 20,
  },
  {
    name: "fuzz",
    core: "--seconds 12",
    description: "malformed input for every reader and service",
    command: "node test/resilience/fuzz/run.ts",
    beside: "console",
    arguments: "--seconds 120",
    timeoutMinutes: 10,
  },
  {
    name: "console",
    core: TAGGED,
    description: "the console in Chromium",
    ...vitest("test/system/console"),
    // Ubuntu's package installs a snap. GitHub's runners have a Chromium that is not from a package.
    packages: existsSync("/usr/bin/chromium") ? [] : ["chromium"],
    timeoutMinutes: 15,
  },
  {
    name: "kubernetes",
    core: TAGGED,
    description: "the Helm chart and the Kubernetes manifests",
    ...vitest("test/release/kubernetes"),
    beside: "install",
    timeoutMinutes: 10,
  },
  {
    name: "packages",
    core: TAGGED,
    description: "the npm packages, installed outside the checkout",
    ...vitest("test/release/packages"),
    packages: [...NETWORK_TOOLS, "rpm"],
    timeoutMinutes: 20,
  },
  {
    name: "install",
    core: TAGGED,
    description: "host packages, installation and backup under systemd (root)",
    ...vitest("test/release/install"),
    packages: [
      ...NETWORK_TOOLS,
      ...DOCKER_TOOLS,
      "curl",
      "systemd",
      "rpm",
      "dropbear-bin",
      "openssh-client",
      "jq",
    ],
    timeoutMinutes: 20,
  },
  {
    name: "containers",
    core: TAGGED,
    description: "the image and docker compose up",
    ...vitest("test/release/containers", WITH_DOCKER),
    timeoutMinutes: 20,
  },
  {
    name: "cluster",
    core: TAGGED,
    description: "the chart and pods' packets on a real Kubernetes (root)",
    ...onCluster("cluster"),
  },
  {
    name: "cluster-ha",
    description: "the ha profile through drains and an upgrade (root)",
    ...onCluster("cluster", "RINGWALL_TEST_PROFILE=ha"),
    arguments: "cluster/churn.test.ts",
  },
  {
    name: "cluster-grow",
    description: "from the small profile to ha, and back (root)",
    ...onCluster("cluster/grow"),
  },
  {
    name: "cluster-flannel",
    description: "the guide, the seeded test and recovery on an overlay (root)",
    ...onCluster("cluster/flannel", "RINGWALL_CLUSTER_CNI=flannel"),
  },
  {
    name: "qemu",
    description: "tables, IPVS and domain names on Linux 5.10, 6.1 and 6.12 (root)",
    ...vitest("test/system/qemu"),
    packages: [
      ...NETWORK_TOOLS,
      "qemu-system-x86",
      "busybox",
      "cpio",
      "ipvsadm",
      "kmod",
      "xz-utils",
    ],
    timeoutMinutes: 60,
  },
  {
    name: "faults",
    description: "real packets and reported states while parts fail (root)",
    command: "node test/resilience/faults/run.ts",
    packages: NETWORK_TOOLS,
    timeoutMinutes: 60,
  },
  {
    name: "rule-mutations",
    description: "the agreement tests catch injected bugs (root)",
    command: "node test/model/agreement/run-mutations.ts",
    packages: NETWORK_TOOLS,
    timeoutMinutes: 40,
  },
  {
    name: "mutations",
    description: "the simulator's checks catch injected bugs",
    command: "node test/model/simulation/mutations/run.ts",
  },
  {
    name: "soak",
    description: "resource use under steady change",
    command: "node test/resilience/soak/run.ts",
    arguments: "--minutes 60",
    onlyByName: true,
  },
  {
    name: "simulation",
    core: "--corpus --sample 32",
    description: "the simulator's corpus of seeds",
    command: "node test/model/simulation/main.ts",
    arguments: "--corpus",
    background: true,
  },
  {
    name: "growth",
    description: "deleted workloads leave nothing in memory or in the store",
    command: "node test/resilience/growth/run.ts",
    arguments: "--rollouts 30",
    singleCheck: true,
    background: true,
  },
  {
    name: "differential",
    core: "--histories 75 --seed 100000",
    description: "the engine against the oracle on random histories",
    command: "node test/model/differential/run.ts",
    arguments: "--histories 1500",
    background: true,
  },
  {
    name: "declared",
    core: "--trees 200",
    description: "pull, plan and apply on random trees",
    command: "node test/model/declared/long.ts",
    arguments: "--trees 4000",
    background: true,
  },
  {
    name: "agreement",
    description: "the oracle, the engine, explain and the matrix agree",
    command: "node test/model/agreement/run.ts",
    background: true,
  },
];
