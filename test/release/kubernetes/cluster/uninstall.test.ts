import type { V1Pod } from "@kubernetes/client-node";
import { CONTROLLER_NAME } from "@ringwall/kubernetes/routes";
import { expect, it } from "vitest";
import { flaggerRoute } from "../../../support/kubernetes/rollout-tools.ts";
import { serveGatewayApi } from "./harness/gateway-api.ts";
import { apply, kubectl, list, twoNodes } from "./harness/kubectl.ts";
import { leftoversOn } from "./harness/leftovers.ts";
import { CONTROLS_MACHINES, onMachine } from "./harness/machines.ts";
import { startPods } from "./harness/pods.ts";
import { assertProbes, tcp } from "./harness/prober.ts";
import { documentedBlock, run } from "./harness/shell.ts";
import { readShop } from "./harness/shop.ts";

it("a connected CLI needs no option and no variable", async () => {
  const args = ["-u", "RINGWALL_CONTEXT", "ringwall", "get", "workloads"];
  expect(await run("env", args)).toContain("shop_db");
});

it("the control plane and NATS listen on every address of their pods", async () => {
  const { web } = await readShop();
  const pods = await list<V1Pod>("pods", "-n", "ringwall");
  const probes = pods.flatMap(({ spec, status }) => {
    const port = spec?.containers[0]?.ports?.at(-1)?.containerPort;
    return port === undefined ? [] : tcp(status?.podIPs?.map(({ ip }) => ip) ?? [], port, true);
  });
  expect(probes).not.toEqual([]);
  await assertProbes(web, probes);
});

it("helm uninstall opens present and future pods, and leaves nothing on the nodes", async () => {
  const { web, db } = await readShop();
  await assertProbes(web, tcp(db.addresses, 5432, false));
  // An agent that crashes leaves this table behind.
  if (CONTROLS_MACHINES) await onMachine(db.node, "nft add table inet ringwall_dns");

  await serveGatewayApi();
  const route = { ...flaggerRoute("db", 0), metadata: { namespace: "shop", name: "db" } };
  await apply([route]);
  const accepted = { type: "Accepted", status: "True", reason: "Accepted", message: "" };
  const conditions = [{ ...accepted, lastTransitionTime: new Date() }];
  const parents = [
    { parentRef: route.spec.parentRefs[0], controllerName: CONTROLLER_NAME, conditions },
  ];
  const target = ["-n", "shop", "httproute/db"];
  await kubectl(
    "patch",
    ...target,
    "--subresource=status",
    "--type=merge",
    "-p",
    JSON.stringify({ status: { parents } }),
  );

  const output = await run("bash", ["-ec", `exec 2>&1; ${documentedBlock("uninstall")}`]);
  expect(output).toMatch(/removed Ringwall's rules from \d+ nodes/);
  expect(await kubectl("get", ...target, "-o", "jsonpath={.status.parents}")).toBe("[]");

  const [late] = await startPods([{ namespace: "shop", name: "late", node: db.node }]);
  await assertProbes(web, tcp([...db.addresses, ...late.addresses], 5432, true));
  await assertProbes(late, tcp(web.addresses, 8080, true));
  expect(await kubectl("get", "clusterroles,clusterrolebindings")).not.toContain("ringwall");
  if (!CONTROLS_MACHINES) return;
  for (const node of await twoNodes()) expect(await leftoversOn(node)).toBe("");
});
