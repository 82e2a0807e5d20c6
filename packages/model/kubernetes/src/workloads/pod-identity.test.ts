import { describe, expect, it } from "vitest";
import { kubernetesReports, podWorkloadId } from "../index.ts";

function pod(namespace: string, name: string, annotations: Record<string, string> = {}): object {
  const metadata = { namespace, name, uid: `uid-${namespace}`, annotations };
  return { kind: "Pod", metadata, spec: { nodeName: "node.example" } };
}

describe("a pod's identity", () => {
  it("is its node and the UID that the runtime knows, also for a static pod", () => {
    const mirror = { "kubernetes.io/config.mirror": "0a1b2c" };
    const { reports } = kubernetesReports({ items: [pod("a", "web"), pod("b", "etcd", mirror)] });
    expect(reports).toMatchObject([
      { host: "node__example", instance: "uid-a" },
      { host: "node__example", instance: "0a1b2c" },
    ]);
  });

  it("does not go to a pod in another namespace that spells out a truncated id", () => {
    const [namespace, name] = ["n".repeat(60), "database"];
    const id = podWorkloadId(namespace, name);
    const [prefix = "", hash = ""] = id.split("_");
    const pods = [pod(namespace, name), pod(prefix, hash)];
    for (const items of [pods, pods.toReversed()]) {
      const { reports, problems } = kubernetesReports({ items });
      expect(reports).toMatchObject([{ id, namespace }]);
      expect(problems).toMatchObject([{ object: `${prefix}/${hash}`, code: "id-taken" }]);
    }
  });
});
