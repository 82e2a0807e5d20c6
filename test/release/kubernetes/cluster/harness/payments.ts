/** The namespace `pay`: two versions behind the Service `payments`, and a caller that serves nothing. */
import type { V1Pod, V1Service } from "@kubernetes/client-node";
import { expect } from "vitest";
import { deviations } from "../../../../support/kernel/route-fleet.ts";
import type { Caller, Target } from "./caller.ts";
import { apply, kubectl, list, namespace, twoNodes } from "./kubectl.ts";
import { IDLE_COMMAND, type Pod, podObject, podProgram, readyPods, startPods } from "./pods.ts";
import { applyDocuments, converge, ringwall } from "./ringwall.ts";
import { retry } from "./shell.ts";

export const PAYMENTS = "pay/payments";

export interface Payments {
  /** The routes name the first, and leave the second to kube-proxy. */
  readonly callers: readonly [Pod, Pod];
  /** TCP and UDP at both ClusterIPs. */
  readonly targets: readonly [Target, ...Target[]];
  /** Expects these shares at every target. */
  expectShares(caller: Caller, shares: Record<string, number>, count?: number): Promise<void>;
}

/** Returns a route for the pods with these labels, with a weight for each version. */
export function paymentsRoute(
  weights: Readonly<Record<string, number>>,
  sources: readonly object[] = [{ app: "checkout" }],
): string {
  const split = Object.entries(weights).map(([version, weight]) => ({
    weight,
    tags: { service: PAYMENTS, version },
  }));
  const destinations = [{ service: PAYMENTS }];
  return JSON.stringify({
    kind: "TrafficRoute",
    namespace: "pay",
    name: "payments",
    clusterIP: true,
    sources,
    destinations,
    split,
  });
}

/**
 * Starts everything. Version v1 is the stable one, and runs on the callers' node. The canary v2 runs on
 * another. A deleted pod goes on serving for `graceSeconds`.
 */
export async function createPayments(graceSeconds = 15): Promise<Payments> {
  const [here, there] = await twoNodes();
  const ports = [
    { name: "http", port: 80, targetPort: 8080 },
    { name: "echo", port: 7, targetPort: 8080, protocol: "UDP" },
  ];
  const spec = { selector: { app: "payments" }, ipFamilyPolicy: "PreferDualStack", ports };
  const service = {
    apiVersion: "v1",
    kind: "Service",
    metadata: { namespace: "pay", name: "payments" },
    spec,
  };
  await apply([
    ...namespace("pay"),
    service,
    deployment({ version: "v1", track: "stable" }, here, graceSeconds),
    deployment({ version: "v2", track: "canary" }, there, graceSeconds),
  ]);
  const caller = (name: string) => ({
    namespace: "pay",
    name,
    node: here,
    container: { command: IDLE_COMMAND },
  });
  const callers = await startPods([caller("checkout"), caller("other")]);
  await converge({ pods: [...callers, await podOf("v1"), await podOf("v2")] });
  const [created] = await list<V1Service>("services", "-n", "pay");
  const [first, ...others] = (created?.spec?.clusterIPs ?? []).flatMap((address): Target[] => [
    { address, port: 80, protocol: "tcp" },
    { address, port: 7, protocol: "udp" },
  ]);
  if (first === undefined) throw new Error("the Service has no ClusterIP");
  await untilHealthy(2);
  const targets = [first, ...others] as const;
  return {
    callers,
    targets,
    async expectShares(from, shares, count = 300) {
      for (const target of targets)
        expect(deviations(await from.call(target, count), shares), JSON.stringify(target)).toEqual(
          [],
        );
    },
  };
}

/** Waits until the Service has this many healthy endpoints. */
export function untilHealthy(count: number): Promise<void> {
  return retry(async () => {
    const { endpoints } = JSON.parse(await ringwall("get", "endpoints", PAYMENTS, "--json"));
    const healthy = endpoints.filter(({ health }: { health: string }) => health === "healthy");
    const { size } = new Set(healthy.map(({ workload }: { workload: string }) => workload));
    if (size !== count) throw new Error(`not ${count} are healthy: ${JSON.stringify(endpoints)}`);
  }, 500);
}

/** Returns a version's pod, once its rollout is complete. */
export async function podOf(version: string): Promise<Pod> {
  await kubectl("rollout", "status", "-n", "pay", `deployment/${version}`, "--timeout=3m");
  const pods = await list<V1Pod>("pods", "-n", "pay", "-l", `version=${version}`);
  const name = pods.find(({ metadata }) => !metadata?.deletionTimestamp)?.metadata?.name ?? "";
  const [pod] = await readyPods([{ namespace: "pay", name }]);
  return pod;
}

/** Replaces a version's pod, and waits until the old one has stopped serving. */
export async function rollOut(version: string): Promise<void> {
  const { name } = await podOf(version);
  await kubectl("rollout", "restart", "-n", "pay", `deployment/${version}`);
  await kubectl("wait", "-n", "pay", "--for=delete", `pod/${name}`, "--timeout=3m");
}

/** Ends the pods that are being deleted, and waits until they are gone. */
export async function endDeletedPods(): Promise<void> {
  const pods = await list<V1Pod>("pods", "-n", "pay");
  const names = pods.flatMap(
    ({ metadata }) => (metadata?.deletionTimestamp && metadata.name) || [],
  );
  await Promise.all(
    names.map(async (name) => {
      // The kubelet ignores a shorter grace period. The pod may be gone already.
      await kubectl("exec", "-n", "pay", name, "--", "bash", "-c", "kill -HUP 1").catch(() => {});
      await kubectl("wait", "-n", "pay", "--for=delete", `pod/${name}`, "--timeout=3m");
    }),
  );
}

/** Removes the route and the namespace, so that later tests meet neither. */
export async function removePayments(): Promise<void> {
  await applyDocuments(paymentsRoute({ v1: 1 }));
  await ringwall("delete", "traffic-route", PAYMENTS, "--wait", "120");
  await kubectl("delete", "deployments,services", "--all", "-n", "pay");
  await kubectl("delete", "pods", "--all", "-n", "pay", "--grace-period=1");
  await kubectl("delete", "namespace", "pay");
}

function deployment(
  { version, track }: Record<"version" | "track", string>,
  node: string,
  graceSeconds: number,
): object {
  const labels = { app: "payments", version, track };
  const container = {
    command: podProgram("version"),
    env: [{ name: "VERSION", value: version }],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1, timeoutSeconds: 10 },
  };
  const { spec } = podObject({
    namespace: "pay",
    name: version,
    node,
    container,
    spec: { terminationGracePeriodSeconds: graceSeconds },
  });
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace: "pay", name: version },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}
