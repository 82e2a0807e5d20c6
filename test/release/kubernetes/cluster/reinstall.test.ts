import { afterEach, describe, expect, it, vi } from "vitest";
import { chained } from "../../../support/vitest/chained.ts";
import { runWithSuiteValues } from "./harness/installation.ts";
import { kubectl } from "./harness/kubectl.ts";
import { leftoversOn } from "./harness/leftovers.ts";
import { CONTROLS_MACHINES, cluster, onMachine } from "./harness/machines.ts";
import { assertEnforced, deleteNamespace } from "./harness/recovery.ts";
import { ringwall } from "./harness/ringwall.ts";
import { documentedBlock, retry, run, runDocumented, workDirectory } from "./harness/shell.ts";

const shell = (script: string): Promise<string> => run("bash", ["-euo", "pipefail", "-c", script]);
const readSecrets = (): Promise<string> =>
  shell("kubectl -n ringwall get secrets --field-selector type=Opaque -o yaml");
const waitForJobs = (): Promise<string> =>
  shell("kubectl -n ringwall wait job --all --for condition=Complete --timeout 3m");

/** Returns the value for the store that was in use. An earlier test may have restored a backup. */
async function lastStore(): Promise<string> {
  const config = await shell("kubectl -n ringwall get cm nats-config --ignore-not-found -o yaml");
  return `nats.store=${/ringwall.io\/store: \/data\/[a-z]+-(.+)/.exec(config)?.[1] ?? ""}`;
}

afterEach(() => void vi.unstubAllEnvs());

describe.runIf(CONTROLS_MACHINES)(
  "after an uninstall (own cluster only)",
  { timeout: 600_000 },
  () => {
    chained();

    it("a reinstall keeps the keys and the modes, and needs no root keys", async () => {
      await shell("helm uninstall ringwall -n ringwall --ignore-not-found");
      await runDocumented("root");
      // A host outside the cluster may have joined through the node port.
      await runWithSuiteValues("install", "nats.serviceType=NodePort", await lastStore());
      await assertEnforced();
      expect(await shell("ringwall keys apply ./keys")).toContain("accounts");
    });

    it("an upgrade changes no Secret and commits nothing", async () => {
      const before = [await readSecrets(), await ringwall("history", "--json")];
      await shell(`helm upgrade ringwall "$CHART" -n ringwall --reuse-values --wait \
      --set setup.initialMode=visibility,uninstall.timeoutSeconds=60`);
      await waitForJobs();
      expect([await readSecrets(), await ringwall("history", "--json")]).toEqual(before);
    });

    it("helm uninstall names a node that is down, which can be cleaned later", async () => {
      await kubectl("cordon", "node2");
      await cluster("stop", "node2");
      try {
        await expect(runDocumented("uninstall")).rejects.toThrow("but not from node2 (");
      } finally {
        await cluster("up");
        await kubectl("uncordon", "node2");
      }
      expect(await leftoversOn("node1")).toBe("");
      await runDocumented("cleanup");
      expect(await leftoversOn("node2")).toBe("");
    });

    it("helm template installs on tainted nodes without DNS", async () => {
      await deleteNamespace();
      await shell("rm -rf keys");
      // The servers of the ha profile find each other by name.
      vi.stubEnv("RINGWALL_TEST_PROFILE", "small");
      await kubectl("taint", "nodes", "--all", "ringwall.io/agent-not-ready:NoSchedule");
      await onMachine("hub", 'kill -STOP "$(cat /run/coredns.pid)"');
      try {
        await runWithSuiteValues("template");
      } finally {
        await onMachine("hub", 'kill -CONT "$(cat /run/coredns.pid)"');
      }
      await retry(async () =>
        expect(await kubectl("get", "nodes", "-o", "jsonpath={..taints}")).toBe(""),
      );
      expect(await kubectl("get", "namespace", "ringwall", "--show-labels")).toContain(
        "enforce=privileged",
      );
      for (const block of ["connect", "enforce"]) await runDocumented(block);
      await assertEnforced();
    });

    it("helm template upgrades to another image, and its hooks remove nothing", async () => {
      const before = await readSecrets();
      // Another name of the same image.
      vi.stubEnv("IMAGE", `docker.io/library/${process.env.IMAGE}`);
      await shell(documentedBlock("template").replace("--no-hooks", ""));
      await waitForJobs();
      expect(await shell("kubectl -n ringwall logs -l app.kubernetes.io/name=uninstall")).toContain(
        "nothing was removed",
      );
      expect(await readSecrets()).toBe(before);
      await assertEnforced();
      await kubectl("delete", "-f", "ringwall.yaml");
      await runDocumented("cleanup");
    });

    it("an installation with offline keys enforces, and has the hook only on request", async () => {
      await deleteNamespace();
      await shell("rm -rf keys");
      await runDocumented("offline");
      vi.stubEnv("RINGWALL_CONTEXT", `${workDirectory()}/keys/admin`);
      await runDocumented("enforce");
      await assertEnforced();
      expect(await shell("helm get hooks ringwall -n ringwall")).toBe("");
      for (const block of ["hook", "uninstall"]) await runDocumented(block);
      expect(await leftoversOn("node2")).toBe("");
      expect(await readSecrets()).toContain("name: ringwall-join");
    });
  },
);
