/** The paths of the Gateway API in the fake Kubernetes API server. */

export const GATEWAY_GROUP = "gateway.networking.k8s.io";

/** The kind of each resource. */
export const GATEWAY_KINDS: Readonly<Record<string, string>> = {
  tcproutes: "TCPRoute",
  udproutes: "UDPRoute",
  referencegrants: "ReferenceGrant",
};

const PATH =
  /^\/apis\/gateway\.networking\.k8s\.io\/(\w+)(?:\/namespaces\/([^/]+))?\/(\w+)(?:\/([^/]+)\/status)?$/;

/** A request for all objects of a kind, or for the status of one. */
interface GatewayRequest {
  readonly kind: string;
  readonly version: string;
  readonly status: { readonly namespace: string; readonly name: string } | undefined;
}

/** Returns undefined for any other path. */
export function readGatewayPath(pathname: string): GatewayRequest | undefined {
  const [, version = "", namespace = "", plural = "", name] = PATH.exec(pathname) ?? [];
  const kind = GATEWAY_KINDS[plural];
  if (kind === undefined) return undefined;
  return { kind, version, status: name === undefined ? undefined : { namespace, name } };
}
