// Checks the effect of values, in a new installation and over the first release's values.
import { cpSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { CHART, renderChartIn } from "../../../../scripts/kubernetes/helm.ts";

/** Values, the texts that the rendered chart must have, and those that it must not. */
type Case = readonly [values: string, present: readonly string[], absent?: readonly string[]];

const HOOK = "helm.sh/hook: post-delete";

const CASES: readonly Case[] = [
  [
    "profile=small",
    ["max_file_store: 8GB", "kind: ResourceQuota", "priorityClassName: system-node-critical"],
    ["kind: Job"],
  ],
  ["profile=ha", ["path: /healthz,", "publishNotReadyAddresses: true", 'HTTP_HOST, value: "::"']],
  [
    "profile=ha,stop=services",
    ["replicas: 3", "replicas: 0", 'store_dir: "/data"'],
    ["replicas: 2"],
  ],
  ["stop=all,backup.enabled=false", ["replicas: 0", "kind: DaemonSet"], ["replicas: 1", "--daily"]],
  // The archives must stay within reach during a restore.
  ["stop=all", ["--daily", "replicas: 1", "name: archives", "storage: 5Gi"]],
  ["backup.storage=20Gi", ["--daily", "storage: 20Gi"]],
  ["profile=ha,nats.store=b", ['store_dir: "/data/ha-b"', 'dir: "/data/accounts"']],
  ["nats.storage=4Gi", ["max_file_store: 3276MB"]],
  ["nats.storage=100G", ["max_file_store: 76293MB"]],
  ["nats.storage=2.5Ti", ["max_file_store: 2048GB"]],
  ["nats.resources.requests.memory=512Mi", ["GOMEMLIMIT, value: 819MiB"]],
  ["nats.resources.limits.memory=2.5Gi", ["GOMEMLIMIT, value: 2048MiB"]],
  ["nats.resources.limits.memory=2000000000", ["GOMEMLIMIT, value: 1525MiB"]],
  // Helm formats a plain number from a values file like this.
  ["nats.resources.limits.memory=2e+09", ["GOMEMLIMIT, value: 1525MiB"]],
  ["nats.resources.limits.memory=null", [], ["GOMEMLIMIT"]],
  ["nats.resources.limits=null", [], ["GOMEMLIMIT"]],
  ["setup.enabled=true", ["--mode=simulation", HOOK, "--timeout=120"]],
  [
    "setup.enabled=true,setup.initialMode=enforced,uninstall.removeRules=false",
    ["--mode=enforced"],
    [HOOK],
  ],
  [
    "uninstall.removeRules=true,agent.seLinuxOptions.type=spc_t",
    [HOOK, "type: spc_t"],
    ["name: setup"],
  ],
  [
    "agent.dns.grace=2h",
    ['GRACE, value: "2h"', 'RESOLVERS, value: "auto"', 'OBSERVE, value: "no"'],
  ],
  [
    "agent.dns.observe=true,agent.dns.resolvers={auto,fd00::53}",
    ['GRACE, value: "10m"', 'RESOLVERS, value: "auto,fd00::53"', 'OBSERVE, value: "yes"'],
  ],
  [
    "setup.enabled=true",
    ["values: [windows]", "values: [fargate]", "kubernetes.io/os: linux", "optional: true"],
  ],
  [
    "setup.enabled=true",
    [
      'BOOT_GATE, value: "open"',
      '"--boot-gate", "install"',
      'CNI_CONFIG_DIR, value: "/etc/cni/net.d"',
      'path: "/opt/cni/bin"',
      "gate=/opt/cni/bin/ringwall-gate",
    ],
  ],
  [
    "agent.cni.binDirectory=/data/cni/",
    ['CNI_BIN_DIR, value: "/data/cni"', 'mountPath: "/data/cni"', 'path: "/etc/cni/net.d"'],
    ["/opt/cni"],
  ],
  ["setup.enabled=true,agent.bootGate=false", ['BOOT_GATE, value: "no"'], ["/cni", "chroot"]],
  ["profile=small", ['STARTUP_TAINT, value: "ringwall.io/agent-not-ready"', 'verbs: ["patch"]']],
  ["startupTaint=", [], ["STARTUP_TAINT", "agent-not-ready", 'verbs: ["patch"]']],
  ["controlPlane.env.RINGWALL_KUBERNETES=off", [], ["STARTUP_TAINT"]],
  [
    "agent.pods=auto",
    ['FALLBACK_PORTS, value: "ssh,tcp/10250,tcp/6443,tcp/2379,tcp/2380"', 'ACCEPT, value: ""'],
  ],
  ["agent.fallbackPorts={ssh}", ['FALLBACK_PORTS, value: "ssh"', 'ACCEPT, value: ""']],
  [
    "agent.fallbackPorts={auto,tcp/50000}",
    ['"ssh,tcp/10250,tcp/6443,tcp/2379,tcp/2380,tcp/50000"'],
  ],
  ["agent.alwaysAccept={tcp/22@10.0.0.0/24}", ['ACCEPT, value: "tcp/22@10.0.0.0/24"']],
  ["agent.pods=off", ['BOOT_GATE, value: "no"'], ["/cni"]],
  ["agent.priorityClassName=", [], ["priorityClassName", "ResourceQuota"]],
];

describe("a new installation", () => defineValueTests(CHART));

describe("a values file of 0.8.0", () => {
  const render = (accepted, ...flags) =>
    renderChartIn(CHART, [
      "--set-json",
      `agent.alwaysAccept=${JSON.stringify(accepted)}`,
      ...flags,
    ]);

  it("opens no port that its list had left out", { tags: "core" }, () => {
    for (const accepted of [[], ["tcp/22", "tcp/6443"]]) {
      expect(() => render(accepted)).toThrow(/no longer closes .*tcp\/10250.*agent.fallbackPorts/);
      const chart = render(accepted, "--set-json", "agent.fallbackPorts=[]");
      expect(chart).toContain('FALLBACK_PORTS, value: ""');
      expect(chart).toContain(`ACCEPT, value: "${accepted}"`);
    }
  });

  it("keeps a list that adds to the old default, and replaces that default", {
    tags: "core",
  }, () => {
    const old = ["tcp/22", "tcp/10250", "tcp/6443", "tcp/2379", "tcp/2380"];
    expect(render([...old, "tcp/50000"])).toContain(`ACCEPT, value: "${old},tcp/50000"`);
    expect(render(old)).toContain('ACCEPT, value: ""');
    expect(render(old)).toContain('FALLBACK_PORTS, value: "ssh,tcp/10250,');
  });
});

it("the boot gate uses GKE's directory of CNI plugins there", () => {
  const flags = ["--kube-version", "v1.34.1-gke.100"];
  expect(renderChartIn(CHART, flags)).toContain('CNI_BIN_DIR, value: "/home/kubernetes/bin"');
});

describe("an upgrade with --reuse-values", () => {
  const upgraded = mkdtempSync(join(tmpdir(), "ringwall-chart-"));
  beforeAll(() => {
    cpSync(CHART, upgraded, { recursive: true });
    cpSync(new URL("../released-values.yaml", import.meta.url), join(upgraded, "values.yaml"));
  });

  defineValueTests(upgraded);

  it("adds no fallback port to an administrator's own list", { tags: "core" }, () => {
    const chart = renderChartIn(upgraded, ["--set", "agent.alwaysAccept={tcp/6443}"]);
    expect(chart).toContain('FALLBACK_PORTS, value: ""');
  });
});

function defineValueTests(folder: string): void {
  for (const [values, present, absent = []] of CASES) {
    it(`${values} renders ${present[0] ?? `no ${absent[0]}`}`, { tags: "core" }, () => {
      const chart = renderChartIn(folder, ["--set", values]);
      expect(
        present.filter((text) => !chart.includes(text)),
        "missing",
      ).toEqual([]);
      expect(
        absent.filter((text) => chart.includes(text)),
        "unwanted",
      ).toEqual([]);
    });
  }
}
