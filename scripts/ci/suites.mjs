// The suites that `.ci/run` runs, in order.
import { existsSync } from "node:fs";

/**
 * @typedef {object} Suite Steps that need the same kind of machine.
 * @property {string} name
 * @property {string} needs For `.ci/run --help`.
 * @property {Step[]} steps
 * @property {boolean} [onlyByName] Leaves the suite out of both tiers.
 */

/**
 * @typedef {object} Step One command, which can run alone and has its own log and result.
 * @property {string} name Equals a suite's name only if it is that suite's only step.
 * @property {string} description One line for `.ci/run --help`.
 * @property {string} command Run by `sh` in the checkout, with node_modules/.bin on PATH.
 * @property {string} [core] Arguments of `command` in the core. A step without `core` is not in the core.
 * @property {string} [full] Arguments of `command` outside the core.
 * @property {string} [beside] Runs at the same time as this step. One of the two should mostly wait.
 * @property {string} [cleanup] Run after `command`, also if that timed out or was interrupted.
 * @property {string[]} [packages] Debian packages that the step needs.
 * @property {string[]} [servers] Debian packages of servers, which only tests outside the core need. They are
 *   neither started nor enabled.
 * @property {number} [timeoutMinutes] The step fails after this time. Default: the run's limit.
 * @property {boolean} [singleCheck] The command prints no counts; its exit code is one result.
 * @property {boolean} [background] Runs at the lowest priority beside the other steps. Only for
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

/** Runs the Vitest configuration in `folder`. `prefix` holds variables and wrappers. */
function vitest(folder, prefix = "") {
  return { command: `${prefix} vitest run --config ${folder}/vitest.config.ts`.trim() };
}

const onCluster = (folder, variables = "") => ({
  ...vitest(
    `test/release/kubernetes/${folder}`,
    `${variables} ${WITH_DOCKER} bash scripts/kubernetes/with-cluster.sh`,
  ),
  cleanup: "bash scripts/kubernetes/cluster.sh down --keep",
  packages: [...NETWORK_TOOLS, "iptables", "jq", "openssl", "procps"],
  timeoutMinutes: 80,
});

const KERNEL = {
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
  servers: ["etcd-server", "nginx", "patroni", "postgresql", "python3-etcd", "redis-server", "ufw"],
};

/** @type {readonly Suite[]} */
export const SUITES = [
  {
    name: "checks",
    needs: "nothing",
    steps: [
      {
        name: "lint",
        description: "Biome on all code, and the import rules",
        command: "biome ci --colors=off --error-on-warnings . && node scripts/check-imports.ts",
        core: "",
        singleCheck: true,
        background: true,
      },
      {
        name: "types",
        description: "tsc on the sources",
        // A run for each package would check the shared ones again and again.
        command: "tsc -p . && tsc -p packages/operator/console && tsc -p test",
        core: "",
        singleCheck: true,
        background: true,
      },
      {
        name: "build",
        description: "each package and service builds and type-checks on its own",
        command:
          "TURBO_TELEMETRY_DISABLED=1 turbo run --continue --output-logs=errors-only build types",
        singleCheck: true,
        background: true,
      },
      {
        name: "proto",
        description: "proto/ is compatible, and its generated code is current",
        command:
          "buf lint && buf breaking --against proto/baseline.binpb && sh scripts/check-generated.sh",
        core: "",
        singleCheck: true,
        background: true,
      },
      {
        name: "reference",
        description: "docs/reference is current",
        command: "node scripts/docs/reference.ts --check",
        core: "",
        background: true,
      },
    ],
  },
  {
    name: "models",
    needs: "nothing",
    steps: [
      {
        name: "simulation",
        description: "the simulator's corpus of seeds",
        command: "node test/model/simulation/main.ts",
        core: "--corpus --sample 64",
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
        core: "--histories 30 --seed 100000",
        full: "--histories 1500",
        background: true,
      },
      {
        name: "declared",
        description: "pull, plan and apply on random trees",
        command: "node test/model/declared/long.ts",
        core: "--trees 200",
        full: "--trees 4000",
        background: true,
      },
      {
        name: "agreement",
        description: "the oracle, the engine, explain and the matrix agree",
        command: "node test/model/agreement/run.ts",
        background: true,
      },
    ],
  },
  {
    name: "server",
    needs: "a nats-server",
    steps: [
      {
        name: "test",
        description: "npm test: unit tests, a few on NATS, and one end-to-end run",
        command: "npm test --silent --",
        core: "",
        packages: ["nftables"],
        timeoutMinutes: 15,
      },
      {
        name: "integration",
        description: "the packages' other tests on a real nats-server",
        command: "npm test --silent -- --project 'integration*'",
        core: "",
        packages: ["nftables"],
        timeoutMinutes: 15,
      },
      {
        name: "slow",
        description: "the tests that are too slow for npm test",
        command: "npm test --silent -- --project 'slow*'",
        core: TAGGED,
        timeoutMinutes: 90,
      },
      {
        name: "separate",
        description: "end-to-end tests with one process for each service",
        command: "RINGWALL_E2E_SEPARATE=1 vitest run",
        full: "test/system/e2e/shop.test.ts test/system/e2e/declared.test.ts",
        timeoutMinutes: 15,
      },
      {
        name: "operations",
        description: "restores, rotations, documented commands and telemetry",
        ...vitest("test/system/operations"),
        core: TAGGED,
        packages: ["ansible-core", "fish", "jq", "prometheus", "zsh"],
        timeoutMinutes: 30,
      },
      {
        name: "chaos",
        description: "real processes under faults",
        command: "node test/resilience/chaos/run.ts",
        core: "--size ci --only older-store",
        beside: "containers",
        full: "--size ci",
        timeoutMinutes: 20,
      },
      {
        name: "fuzz",
        description: "malformed input for every reader and service",
        command: "node test/resilience/fuzz/run.ts",
        core: "--seconds 12",
        beside: "console",
        full: "--seconds 120",
        timeoutMinutes: 10,
      },
    ],
  },
  {
    name: "network",
    needs: "root",
    steps: [
      {
        name: "kernel",
        description: "real nftables and packets in network namespaces",
        ...KERNEL,
        core: TAGGED,
        full: "--exclude '**/newest-*'",
        timeoutMinutes: 90,
      },
      {
        name: "faults",
        description: "real packets and reported states while parts fail",
        command: "node test/resilience/faults/run.ts",
        packages: NETWORK_TOOLS,
        timeoutMinutes: 60,
      },
    ],
  },
  {
    name: "console",
    needs: "Chromium",
    steps: [
      {
        name: "console",
        description: "the console in Chromium",
        ...vitest("test/system/console"),
        core: TAGGED,
        // Ubuntu's package installs a snap. GitHub's runners have a Chromium that is not from a package.
        packages: existsSync("/usr/bin/chromium") ? [] : ["chromium"],
        timeoutMinutes: 30,
      },
    ],
  },
  {
    name: "release",
    needs: "root, systemd and Helm",
    steps: [
      {
        name: "kubernetes",
        description: "the Helm chart and the Kubernetes manifests",
        ...vitest("test/release/kubernetes"),
        core: TAGGED,
        beside: "install",
        timeoutMinutes: 10,
      },
      {
        name: "packages",
        description: "the npm packages, installed outside the checkout",
        ...vitest("test/release/packages"),
        core: TAGGED,
        packages: [...NETWORK_TOOLS, "rpm"],
        timeoutMinutes: 20,
      },
      {
        name: "install",
        description: "host packages, installation and backup under systemd",
        ...vitest("test/release/install"),
        core: TAGGED,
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
        servers: ["cloud-init", "openssh-server"],
        timeoutMinutes: 20,
      },
    ],
  },
  {
    name: "containers",
    needs: "a Docker engine",
    steps: [
      {
        name: "containers",
        description: "the image and docker compose up",
        ...vitest("test/release/containers", WITH_DOCKER),
        core: TAGGED,
        timeoutMinutes: 20,
      },
    ],
  },
  {
    name: "clusters",
    needs: "root, cgroup v1, micromamba and a Docker engine",
    steps: [
      {
        name: "cluster",
        description: "the chart and pods' packets on a real Kubernetes",
        ...onCluster("cluster"),
        core: TAGGED,
      },
      {
        name: "cluster-ha",
        description: "the ha profile through drains and an upgrade",
        ...onCluster("cluster", "RINGWALL_TEST_PROFILE=ha"),
        full: "cluster/churn.test.ts",
      },
      {
        name: "cluster-grow",
        description: "from the small profile to ha, and back",
        ...onCluster("cluster/grow"),
      },
      {
        name: "cluster-upgrade",
        description: "helm upgrade from the previous release, under steady calls",
        ...onCluster("cluster/upgrade"),
      },
      {
        name: "cluster-flannel",
        description: "the guide, the seeded test and recovery on an overlay",
        ...onCluster("cluster/flannel", "RINGWALL_CLUSTER_CNI=flannel"),
      },
    ],
  },
  {
    name: "qemu",
    needs: "root and an x86-64 Debian",
    steps: [
      {
        name: "qemu",
        description: "tables, IPVS and domain names on Linux 5.10, 6.1 and 6.12",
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
    ],
  },
  // These test the tests. Run them when a checker changes, and before a release.
  {
    name: "checkers",
    needs: "root",
    onlyByName: true,
    steps: [
      {
        name: "mutations",
        description: "the simulator's checks catch injected bugs",
        command: "node test/model/simulation/mutations/run.ts",
      },
      {
        name: "rule-mutations",
        description: "the agreement tests catch injected bugs",
        command: "node test/model/agreement/run-mutations.ts",
        packages: NETWORK_TOOLS,
        timeoutMinutes: 40,
      },
    ],
  },
  // The result depends on the day, so it blocks nothing. GitHub runs it weekly.
  {
    name: "newest",
    needs: "root and a Debian mirror",
    onlyByName: true,
    steps: [
      {
        name: "newest",
        description: "containers on the engines of Debian unstable",
        ...KERNEL,
        full: "/newest-",
        timeoutMinutes: 60,
      },
    ],
  },
  {
    name: "soak",
    needs: "a nats-server",
    onlyByName: true,
    steps: [
      {
        name: "soak",
        description: "resource use under steady change",
        command: "node test/resilience/soak/run.ts",
        full: "--minutes 60",
      },
    ],
  },
];
