import { create } from "@bufbuild/protobuf";
import { isPublicKey } from "@ringwall/keys";
import { type ServiceList, ServiceListSchema, type TokenRecord } from "@ringwall/wire";
import { validateLabels, validateNamespace } from "../reports/report-check.ts";
import { isSubnet } from "../reports/scopes.ts";
import { validateServiceList } from "../reports/service-list.ts";

const DAY_MS = 24 * 3600 * 1000;

/** Limits of one join token. */
export const TOKEN_LIMITS = { ids: 1000, uses: 100_000, subnets: 64, days: 90 } as const;

/**
 * Maximum lifetime of a token for pods. Such a token admits no host unless Kubernetes authenticates
 * the pod, so it may last as long as the cluster.
 */
const CLUSTER_DAYS = 3650;
const SERVICE_ACCOUNT = /^[a-z0-9-]{1,63}\/[a-z0-9.-]{1,253}$/;

const ID_PATTERN = /^[a-z0-9_*-]{1,64}$/;

/** Validates a new join token and returns all errors. */
export function validateToken(token: TokenRecord, wallMs: number): string[] {
  const { key, ids, uses, subnets, serviceAccount } = token;
  const isForPods = serviceAccount !== "";
  const mostDays = isForPods ? CLUSTER_DAYS : TOKEN_LIMITS.days;
  const days = (Number(token.expiresUnixMs) - wallMs) / DAY_MS;
  const badId = ids.find((id) => !ID_PATTERN.test(id));
  const badSubnet = subnets.find((subnet) => !isSubnet(subnet));
  return [
    ...(isPublicKey("user", key) ? [] : ["the token's key is not a NATS user public key"]),
    ...validateNamespace(token.namespace),
    ...validateLabels(token.labels),
    ...validateServiceList(token.allowedServices),
    ...(isForPods ? [] : validateListPresent(token)),
    ...(token.replaces && ids.some((id) => id.includes("*"))
      ? ["--replace needs exact ids, and no pattern"]
      : []),
    ...validateCount("ids", ids.length, TOKEN_LIMITS.ids),
    ...(isForPods ? validatePodToken(token) : validateCount("uses", uses, TOKEN_LIMITS.uses)),
    ...(badId === undefined
      ? []
      : [`id ${JSON.stringify(badId.slice(0, 80))} is not allowed: 1 to 64 of [a-z0-9_-] and *`]),
    ...(badSubnet === undefined ? [] : [`subnet "${badSubnet.slice(0, 80)}" can't be read`]),
    ...(subnets.length > TOKEN_LIMITS.subnets ? [`more than ${TOKEN_LIMITS.subnets} subnets`] : []),
    ...(days > 0 && days <= mostDays + 1 ? [] : [`the token must expire within ${mostDays} days`]),
  ];
}

/** Returns the services that a new token's hosts may serve. Nodes serve none unless it lists some. */
export function serviceListOfToken({
  allowedServices,
  serviceAccount,
}: TokenRecord): ServiceList | undefined {
  return allowedServices ?? (serviceAccount === "" ? undefined : create(ServiceListSchema));
}

/** Without a list, a host could claim every service of its namespace, and draw their calls. */
function validateListPresent({ namespace, allowedServices }: TokenRecord): string[] {
  if (namespace === "" || allowedServices !== undefined) return [];
  const name = validateNamespace(namespace).length === 0 ? namespace : "NAMESPACE";
  return [
    `--namespace needs the services that the hosts may serve: add --services ${name}/NAME, ` +
      `--services '${name}/*' for all, or --services none`,
  ];
}

function validatePodToken(token: TokenRecord): string[] {
  const { namespace, serviceAccount, uses } = token;
  return [
    ...(token.disposable ? ["nodes are not disposable, because their cluster removes them"] : []),
    ...(SERVICE_ACCOUNT.test(serviceAccount)
      ? []
      : [`service account "${serviceAccount.slice(0, 80)}" must be <namespace>/<name>`]),
    ...(uses === 0
      ? []
      : ["uses must be 0, because pods of a service account can join any number of times"]),
    ...(namespace === ""
      ? ["a namespace is required, because nodes may only take over hosts in that namespace"]
      : []),
  ];
}

function validateCount(what: string, count: number, most: number): string[] {
  return count >= 1 && count <= most ? [] : [`${count} ${what}; 1 to ${most} are allowed`];
}
