/** Kubernetes objects for tests of TCPRoutes. The pods run on `node-1`, and the Services are in `pay`. */

export const GATEWAY_GROUP = "gateway.networking.k8s.io";

/** A ready pod with the label `app=NAME`. */
export function pod(namespace: string, name: string, ip: string): object {
  return {
    kind: "Pod",
    metadata: { namespace, name, uid: `${namespace}-${name}`, labels: { app: name } },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: ip, conditions: [{ type: "Ready", status: "True" }] },
  };
}

/** A Service that leads port 80 to 8080. */
export function service(name: string, app: string, clusterIP: string): object {
  const spec = { clusterIP, selector: { app }, ports: [{ port: 80, targetPort: 8080 }] };
  return { kind: "Service", metadata: { namespace: "pay", name }, spec };
}

/** A TCPRoute for the Service `pay/api`. `path` is `NAMESPACE/NAME`, and `parent` overrides fields of the parentRef. */
export function route(
  path: string,
  weights: Readonly<Record<string, number>>,
  parent: object = {},
): { apiVersion: string; kind: string; metadata: object; spec: object } {
  const [namespace, name] = path.split("/");
  const backendRefs = Object.entries(weights).map(([name, weight]) => {
    return { namespace: "pay", name, port: 80, weight };
  });
  const parentRefs = [{ group: "", kind: "Service", namespace: "pay", name: "api", ...parent }];
  const spec = { parentRefs, rules: [{ backendRefs }] };
  const metadata = { namespace, name };
  return { apiVersion: `${GATEWAY_GROUP}/v1`, kind: "TCPRoute", metadata, spec };
}
