import { apply, networkPolicy } from "./kubectl.ts";
import { OUTSIDE_ADDRESSES, RESOLVER_SERVICE } from "./machines.ts";
import { type Pod, startPods } from "./pods.ts";
import { run } from "./shell.ts";

/** Runs CoreDNS in a pod behind `RESOLVER_SERVICE`. The policy `resolver` admits only pods to it. */
export async function startResolverPod(namespace: string, node: string): Promise<Pod> {
  const metadata = { namespace, name: "resolver" };
  const selector = { app: "resolver" };
  const ports = ["UDP", "TCP"].map((protocol) => ({
    name: protocol.toLowerCase(),
    protocol,
    port: 53,
    targetPort: 1053,
  }));
  await apply([
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { clusterIP: RESOLVER_SERVICE, selector, ports },
    },
    networkPolicy(namespace, "resolver", {
      podSelector: { matchLabels: selector },
      ingress: [{ from: [{ podSelector: {} }] }],
    }),
  ]);
  const path = (await run("sh", ["-c", "command -v coredns"])).trim();
  const corefile = `.:1053 {\n forward . ${OUTSIDE_ADDRESSES[0]}\n}`;
  const container = {
    command: ["bash", "-c", 'exec /coredns -conf <(echo "$0")', corefile],
    volumeMounts: [{ name: "coredns", mountPath: "/coredns", readOnly: true }],
    readinessProbe: { tcpSocket: { port: 1053 }, periodSeconds: 1, timeoutSeconds: 10 },
  };
  const spec = { volumes: [{ name: "coredns", hostPath: { path, type: "File" } }] };
  const [pod] = await startPods([{ ...metadata, node, container, spec }]);
  return pod;
}
