import { Buffer } from "node:buffer";
import { isPublicKey } from "@ringwall/keys";
import { labelProblems } from "@ringwall/labels";
import { LIMITS } from "@ringwall/policy";
import { isWorkloadId, memoize, type ReportWorkloadRequest, WorkloadSource } from "@ringwall/wire";
import { REPORT_LIMITS } from "./limits.ts";

const NAMESPACE = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

const INSTANCE = /^[\w.-]{0,128}$/;

const SOURCES: readonly WorkloadSource[] = Object.values(WorkloadSource);

/** Memoized, because the Kubernetes adapter gives replicas one label set. */
const labelFaults = memoize(validateLabels);

/** Returns all validation errors that cause a report to be refused entirely. */
export function validateReport(request: ReportWorkloadRequest): string[] {
  const faults = [...validateWorkloadId(request.id), ...validateNamespace(request.namespace)];
  if (request.source === WorkloadSource.UNSPECIFIED || !SOURCES.includes(request.source)) {
    faults.push(
      `source ${request.source} is unknown; name agent, inventory, kubernetes or operator`,
    );
  }
  if (request.source !== WorkloadSource.AGENT) {
    for (const fault of [...labelFaults(request.labels), ...validateKeys(request.keys)])
      faults.push(fault);
    if (request.host !== "") faults.push(...validateWorkloadId(request.host));
    if (!INSTANCE.test(request.instance)) {
      faults.push("the instance is not allowed: at most 128 of [A-Za-z0-9._-]");
    }
  }
  const described = request.describedServices;
  faults.push(
    ...validateCount("services", request.services.length, REPORT_LIMITS.services),
    // Entries for services that are not served count too.
    ...validateCount("described services", described.length, 2 * REPORT_LIMITS.services),
    ...validateCount("drained services", request.drainedServices.length, REPORT_LIMITS.services),
    ...validateCount("outbounds", request.outbounds.length, REPORT_LIMITS.outbounds),
    ...validateCount("addresses", request.addresses.length, REPORT_LIMITS.addresses),
    ...validateCount("service addresses", request.serviceAddresses.length, REPORT_LIMITS.addresses),
  );
  for (const fault of validateAttributes(request.attributes)) faults.push(fault);
  for (const fault of validateRows(request)) faults.push(fault);
  const annotations = [request, ...described].flatMap((each) => Object.entries(each.annotations));
  const bytes = bytesOf(annotations);
  if (bytes > LIMITS.annotationsBytes) {
    faults.push(`annotations have ${bytes} bytes, at most ${LIMITS.annotationsBytes} are allowed`);
  }
  return faults;
}

/** Annotations are copied into every row. Refuses an excessive total before it is allocated. */
function validateRows(request: ReportWorkloadRequest): string[] {
  const { services, serviceAnnotations: own } = request;
  const addresses = Math.max(1, request.serviceAddresses.length);
  const named = new Set(own.map(({ service }) => service));
  const shared = services.filter((service) => !named.has(service)).length;
  const copied = own.reduce(
    (sum, { annotations }) => sum + copiedBytes(annotations),
    shared * copiedBytes(request.annotations),
  );
  for (const service of services) named.delete(service);
  const [unlisted] = named;
  return [
    ...validateCount("rows", (shared + own.length) * addresses, REPORT_LIMITS.rows),
    ...validateCount(
      "bytes of annotations in rows",
      copied * addresses,
      8 * REPORT_LIMITS.recordBytes,
    ),
    ...(unlisted === undefined
      ? []
      : [
          `service ${JSON.stringify(unlisted.slice(0, 80))} has annotations but is not in services`,
        ]),
  ];
}

function copiedBytes(annotations: Readonly<Record<string, string>>): number {
  return bytesOf(
    Object.entries(annotations).filter(([key]) => /endpoint\.(aether|ringwall)\.io\//.test(key)),
  );
}

/** Returns the validation errors of a workload id. */
export function validateWorkloadId(id: string): string[] {
  return isWorkloadId(id)
    ? []
    : [`workload id ${JSON.stringify(id.slice(0, 80))} is not allowed: 1 to 64 of [a-z0-9_-]`];
}

/** Returns the validation errors of a label set. */
export function validateLabels(labels: Readonly<Record<string, string>>): string[] {
  return labelProblems(labels).map((problem) => problem.message);
}

/** Returns the validation errors of a list of agent public keys. */
export function validateKeys(keys: readonly string[]): string[] {
  const foreign = keys.filter((key) => !isPublicKey("user", key));
  return [
    ...validateCount("keys", keys.length, REPORT_LIMITS.keys),
    ...foreign.map(
      (key) => `key ${JSON.stringify(key.slice(0, 80))} is not a NATS user public key`,
    ),
  ];
}

/** Returns the validation errors of a namespace. The empty namespace is valid. */
export function validateNamespace(namespace: string): string[] {
  return namespace === "" || NAMESPACE.test(namespace)
    ? []
    : [`namespace ${JSON.stringify(namespace.slice(0, 80))} is not allowed: an RFC 1123 label`];
}

function validateCount(what: string, actual: number, allowed: number): string[] {
  return actual > allowed ? [`${actual} ${what}, at most ${allowed} are allowed`] : [];
}

function validateAttributes(attributes: Readonly<Record<string, string>>): string[] {
  const entries = Object.entries(attributes);
  const long = entries
    .filter((entry) => entry.some((text) => text.length > REPORT_LIMITS.attributeBytes))
    .map(([key]) => `attribute ${key.slice(0, 80)} is longer than ${REPORT_LIMITS.attributeBytes}`);
  return [...validateCount("attributes", entries.length, REPORT_LIMITS.attributes), ...long];
}

function bytesOf(entries: readonly (readonly [string, string])[]): number {
  return entries.reduce((sum, [key, value]) => sum + Buffer.byteLength(key + value), 0);
}
