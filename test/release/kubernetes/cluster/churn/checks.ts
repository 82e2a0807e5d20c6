import type { V1Job, V1Node, V1Pod } from "@kubernetes/client-node";
import { expect } from "vitest";
import { kubectl, list } from "../harness/kubectl.ts";
import { onMachine } from "../harness/machines.ts";
import type { Pod } from "../harness/pods.ts";
import { assertProbes, type Probe, tcp } from "../harness/prober.ts";
import { Admin, converge, ringwall } from "../harness/ringwall.ts";
import { retry } from "../harness/shell.ts";
import { APPS, type Applications, NAMESPACES, PORTS } from "./applications.ts";

const OUTSIDE_HOST = "vm";

/** Waits until all pods run, all Jobs have ended, and Ringwall lists exactly what the cluster has. */
export async function awaitRecovery(): Promise<void> {
  const kinds = "statefulsets,deployments,daemonsets";
  await kubectl("rollout", "status", "-n", "ringwall", kinds, "--timeout=5m");
  await retry(async () => {
    const jobs = await list<V1Job>("jobs", "-n", "store");
    const unfinished = jobs.filter(({ status }) => !status?.succeeded);
    expect(unfinished.map(({ metadata, status }) => [metadata?.name, status])).toEqual([]);

    const pods = (await list<V1Pod>("pods", "--all-namespaces")).filter(
      ({ status }) => status?.phase !== "Succeeded" && status?.phase !== "Failed",
    );
    const idOf = ({ metadata }: V1Pod) => `${metadata?.namespace}_${metadata?.name}`;
    expect(pods.filter((pod) => !isReady(pod)).map(idOf)).toEqual([]);

    const nodes = (await list<V1Node>("nodes")).map(({ metadata }) => metadata?.name);
    const listed: { id: string; state: string }[] = JSON.parse(
      await ringwall("get", "workloads", "--json"),
    ).workloads;
    // An earlier test may have added a host outside the cluster.
    const inCluster = listed.filter(({ id }) => id !== OUTSIDE_HOST);
    expect(inCluster.map(({ id, state }) => `${id} ${state}`).sort()).toEqual(
      [...nodes, ...pods.map(idOf)].map((id) => `${id} SYNCED`).sort(),
    );
  }, 2000);
}

function isReady({ metadata, status }: V1Pod): boolean {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return !metadata?.deletionTimestamp && ready?.status === "True";
}

/**
 * Asks `explain` about every pod's calls to all other pods and Services, and sends the packets.
 * `explain` may take time to learn of a change, but the packets get one attempt. Returns their number.
 */
export async function comparePackets(applications: Applications): Promise<number> {
  const groups = await Promise.all(
    APPS.map(async (app) => ({
      app,
      pods: await applications.pods(app),
      service: await applications.serviceAddresses(app),
    })),
  );
  const callers = groups.flatMap(({ app: from, pods }) =>
    pods.map((pod) => ({
      pod,
      probes: groups.flatMap(({ app: to, pods: called, service }): Probe[] => {
        const direct = called.filter((each) => each !== pod).flatMap((each) => each.addresses);
        // A pod's own Service may lead back to the pod, which always reaches itself.
        const addresses = [...direct, ...(from === to ? [] : service)];
        return PORTS.flatMap((port) => tcp(addresses, port, applications.allows(from, to, port)));
      }),
    })),
  );
  await retry(async () => {
    await using admin = await Admin.connect();
    for (const { pod, probes } of callers) {
      for (const { address, port, isAllowed } of probes) {
        const verdict = isAllowed ? "allowed" : "denied";
        await admin.ringwall(
          "explain",
          pod.id,
          address,
          `${port}/tcp`,
          "--expect-verdict",
          verdict,
        );
      }
    }
  }, 1000);
  await retry(() => converge({ pods: callers.map(({ pod }) => pod) }));
  await awaitKubeProxy(callers.map(({ pod }) => pod));
  await Promise.all(callers.map(({ pod, probes }) => assertProbes(pod, probes)));
  return callers.flatMap(({ probes }) => probes).length;
}

/** Waits until the Services on these pods' nodes lead to exactly these pods. */
async function awaitKubeProxy(pods: readonly Pod[]): Promise<void> {
  // An endpoint's chain is named after its address, with dots for colons.
  const wanted = new Set(
    pods.flatMap(({ addresses }) => addresses).map((each) => each.replaceAll(":", ".")),
  );
  const endpoint = new RegExp(`goto endpoint-\\w+-(?:${NAMESPACES.join("|")})/\\S+__([^/]+)`, "g");
  for (const node of new Set(pods.map((pod) => pod.node))) {
    await retry(async () => {
      const rules = await onMachine(
        node,
        "nft list table ip kube-proxy; nft list table ip6 kube-proxy",
      );
      expect(new Set(Array.from(rules.matchAll(endpoint), ([, address]) => address))).toEqual(
        wanted,
      );
    }, 1000);
  }
}
