/**
 * Starts the control plane, as one process, on a cluster whose policies almost reach the limit of
 * 32 MiB. They select no pod, so they count on no node. Measures it until another pod has its policy.
 */
import { eventually } from "@ringwall/testkit";
import { SHAPES, type Tenant, tenantObjects } from "../support/kubernetes/heavy-tenants.ts";
import { startCluster } from "../support/plane/cluster.ts";
import { ControlPlane } from "../support/plane/control-plane.ts";
import { cpuMs, statusKiB } from "../support/process-figures.ts";
import { report, reportMachine } from "./harness.ts";

const DOCUMENT = "kind: KubernetesPolicies\nname: cluster\nscope: kubernetes.io/namespace=*\n";
const DEADLINE_MS = 400_000;

export async function bench(): Promise<void> {
  reportMachine("heavy-policies");
  await measure("prefixes4=1000000", SHAPES.prefixes4(1_000_000, 0));
  await measure("exceptions=7500", SHAPES.exceptions(7500, 0));
}

async function measure(name: string, tenant: Tenant): Promise<void> {
  await using cluster = await startCluster();
  const { server } = cluster;
  server.forbidden.clear();
  const environment = { ...cluster.environment, NODE_OPTIONS: "--max-semi-space-size=8" };
  await using plane = await ControlPlane.start({ environment });
  const succeeds = (args: readonly string[], stdin = "") =>
    eventually(
      args.join(" "),
      () => plane.ringwall(args, stdin),
      ({ code }) => code === 0,
      DEADLINE_MS,
    );
  await succeeds(["apply", "-f", "-", "--env", "prod"], DOCUMENT);
  await plane.stop();
  const objects = [
    ...["shop", "tenant"].map((name) => ({ kind: "Namespace", metadata: { name } })),
    ...tenantObjects("shop", SHAPES.rules(1, 0), "node"),
    ...tenantObjects("tenant", { ...tenant, pods: [] }, "node"),
  ];
  for (const object of objects) server.put(object);
  await plane.startAll();
  await succeeds(["get", "policy", "shop_local0", "--json"]);
  const { pid } = plane.process("control-plane");
  if (pid === undefined) throw new Error("the control plane has exited");
  report({
    bench: "heavy-policies",
    case: name,
    peakMiB: Math.round(statusKiB(pid, "VmHWM") / 1024),
    cpuSeconds: Math.round(cpuMs(pid) / 1000),
  });
}
