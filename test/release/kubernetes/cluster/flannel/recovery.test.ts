import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import { ROOT } from "../../../../support/plane/paths.ts";
import { chained } from "../../../../support/vitest/chained.ts";
import { runWithSuiteValues } from "../harness/installation.ts";
import { kubectl } from "../harness/kubectl.ts";
import { addNode } from "../harness/machines.ts";
import { assertEnforced, deleteNamespace } from "../harness/recovery.ts";
import { doctor, ringwall } from "../harness/ringwall.ts";
import { documentedBlock, retry, run, runDocumented, workDirectory } from "../harness/shell.ts";
import { assertShopTraffic, readShop } from "../harness/shop.ts";

const shell = (script) => run("bash", ["-euo", "pipefail", "-c", script]);
const checkLog = (pod) => kubectl("logs", "-n", "ringwall", pod, "-c", "check-store");

afterEach(() => void vi.unstubAllEnvs());

describe("after a mistake", { timeout: 600_000 }, () => {
  chained();

  it("manifests of the profile ha, as Argo CD applies them, leave the small store alone", async () => {
    // Each of the three servers needs its own node.
    await addNode(3);
    const before = await ringwall("history", "--json");
    const applyNats = (profile) =>
      shell(`helm get values ringwall -n ringwall -o json | jq "del(.controlPlane)" >values.json
        helm template ringwall "$CHART" -n ringwall -f values.json --set profile=${profile} -s templates/nats.yaml |
          kubectl apply --server-side --field-manager helm --force-conflicts -f -`);
    await applyNats("ha");
    for (const pod of ["nats-1", "nats-2"])
      await retry(
        async () => expect(await checkLog(pod)).toContain("Waiting for another server"),
        1000,
      );
    await kubectl("delete", "pod", "-n", "ringwall", "nats-0");
    await retry(async () => expect(await checkLog("nats-0")).toContain("cannot open /data"), 1000);
    await applyNats("small");
    await kubectl(
      "delete",
      "pods",
      "-n",
      "ringwall",
      "-l",
      "app.kubernetes.io/name=nats",
      "--grace-period=1",
    );
    await retry(async () => expect(await ringwall("history", "--json")).toBe(before), 1000);
    await assertEnforced();
  });

  it("the documented restore brings a deleted namespace back, and running pods keep their rules", async () => {
    await shell("ringwall kubernetes export-keys ./keys; ringwall backup ringwall.backup");
    await deleteNamespace();
    await assertShopTraffic(await readShop());
    const variables = {
      RINGWALL_CONTEXT: join(workDirectory(), "keys/admin"),
      BACKUP: "ringwall.backup",
      PROFILE: "small",
      STORE: "restored-1",
    };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    const [, install, token] =
      /^(.*?helm install .*?\n).*?(ringwall token create.*?daemonset\/agent)/s.exec(
        documentedBlock("offline"),
      );
    await shell(install);
    await runDocumented("restore");
    await assertShopTraffic(await readShop());
    await shell(token);
    await assertEnforced();
  });

  it("a new installation starts over the old rules, and keeps them until they are given up", async () => {
    await deleteNamespace();
    await runWithSuiteValues("install");
    await runDocumented("connect");
    await retry(
      async () => expect(await ringwall("get", "workloads", "node1")).toContain("HELD"),
      1000,
    );
    await assertShopTraffic(await readShop());
    vi.stubEnv("TREE", join(ROOT, "deploy/kubernetes/node-baseline.yaml"));
    vi.stubEnv("COMMITS", "2");
    vi.stubEnv("HOSTS", "3");
    await runDocumented("take-over");
    await runDocumented("enforce");
    await assertEnforced();
  });

  it("doctor fails if Pod Security admits no agent", async () => {
    await runDocumented("uninstall");
    await deleteNamespace();
    await shell(`kubectl create namespace ringwall
      kubectl label namespace ringwall pod-security.kubernetes.io/enforce=restricted
      ${documentedBlock("install").replace("--wait", "")}
      kubectl -n ringwall wait job --all --for condition=Complete --timeout 3m`);
    await runDocumented("connect");
    expect((await doctor()).nodes).toMatch(
      /^fail: no agent has joined from node1, node2, node3, with \d+ unprotected pods/,
    );
  });
});
