/** The paths of the fake Kubernetes API server, and its API discovery. */

/** The kind at each path. */
export const KINDS: Readonly<Record<string, string>> = {
  "/api/v1/pods": "Pod",
  "/api/v1/services": "Service",
  "/apis/discovery.k8s.io/v1/endpointslices": "EndpointSlice",
  "/api/v1/nodes": "Node",
  "/apis/apiextensions.k8s.io/v1/customresourcedefinitions": "CustomResourceDefinition",
  "/api/v1/namespaces": "Namespace",
  "/apis/networking.k8s.io/v1/networkpolicies": "NetworkPolicy",
  "/apis/policy.networking.k8s.io/v1alpha2/clusternetworkpolicies": "ClusterNetworkPolicy",
  "/apis/policy.networking.k8s.io/v1alpha1/adminnetworkpolicies": "AdminNetworkPolicy",
  "/apis/policy.networking.k8s.io/v1alpha1/baselineadminnetworkpolicies":
    "BaselineAdminNetworkPolicy",
};

/** The kinds of policies that a cluster may lack. */
export const CUSTOM_KINDS = [
  "ClusterNetworkPolicy",
  "AdminNetworkPolicy",
  "BaselineAdminNetworkPolicy",
];

const GATEWAY_GROUP = "gateway.networking.k8s.io";

/** The kind of each resource of the Gateway API. */
const GATEWAY_KINDS: Readonly<Record<string, string>> = {
  httproutes: "HTTPRoute",
  grpcroutes: "GRPCRoute",
  tcproutes: "TCPRoute",
  udproutes: "UDPRoute",
  referencegrants: "ReferenceGrant",
};

const GATEWAY_PATH =
  /^\/apis\/gateway\.networking\.k8s\.io\/(\w+)(?:\/namespaces\/([^/]+))?\/(\w+)(?:\/([^/]+)\/status)?$/;

/** A request for all objects of a kind, or for the status of one. */
interface GatewayRequest {
  readonly kind: string;
  readonly version: string;
  readonly status: { readonly namespace: string; readonly name: string } | undefined;
}

/** Returns undefined for any other path. */
export function readGatewayPath(pathname: string): GatewayRequest | undefined {
  const [, version = "", namespace = "", plural = "", name] = GATEWAY_PATH.exec(pathname) ?? [];
  const kind = GATEWAY_KINDS[plural];
  if (kind === undefined) return undefined;
  return { kind, version, status: name === undefined ? undefined : { namespace, name } };
}

/** The optional kinds that a server has. `ClusterServer` describes the fields. */
interface Installed {
  readonly absent: ReadonlySet<string>;
  readonly otherVersions: ReadonlyMap<string, string>;
  readonly gatewayVersions: ReadonlyMap<string, readonly string[]>;
}

/** Returns the list of API groups, or the resources of one `group/version`. */
export function discover(installed: Installed, asked: string | undefined): object {
  const policies = Object.entries(KINDS)
    .filter(([, kind]) => CUSTOM_KINDS.includes(kind) && !installed.absent.has(kind))
    .map(([path, kind]) => {
      const [group = "", version, name] = path.split("/").slice(2);
      return { kind, name, group, version: installed.otherVersions.get(kind) ?? version };
    });
  const routes = Object.entries(GATEWAY_KINDS).flatMap(([name, kind]) =>
    (installed.gatewayVersions.get(kind) ?? []).map((version) => {
      return { kind, name, group: GATEWAY_GROUP, version };
    }),
  );
  const served = [...policies, ...routes];
  if (asked !== undefined) {
    const resources = served.filter(({ group, version }) => `${group}/${version}` === asked);
    return { kind: "APIResourceList", groupVersion: asked, resources };
  }
  const groups = [...new Set(served.map(({ group }) => group))].map((name) => {
    const own = served.filter(({ group }) => group === name).map(({ version }) => version);
    const versions = [...new Set(own)].map((version) => {
      return { groupVersion: `${name}/${version}`, version };
    });
    return { name, versions };
  });
  return { kind: "APIGroupList", groups };
}
