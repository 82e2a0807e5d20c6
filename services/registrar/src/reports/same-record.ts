import { equals } from "@bufbuild/protobuf";
import {
  CheckResultSchema,
  type ClusterPort,
  ClusterPortSchema,
  type EndpointRow,
  EndpointRowSchema,
  PublishedPortSchema,
  type WorkloadRecord,
} from "@ringwall/wire";

type Equality<Value> = (a: Value, b: Value) => boolean;

const isSameLabels = cacheMatches(isSameMap);
const isSameRow = cacheMatches<EndpointRow>((a, b) => equals(EndpointRowSchema, a, b));
const isSamePort = cacheMatches<ClusterPort>((a, b) => equals(ClusterPortSchema, a, b));

/**
 * Returns whether two records are equal apart from their timestamps. The protobuf runtime's `equals`
 * gives the same result, but its reflection costs as much as evaluating a report.
 */
export function sameRecord(a: WorkloadRecord, b: WorkloadRecord): boolean {
  return (
    a.id === b.id &&
    a.source === b.source &&
    a.presence === b.presence &&
    a.enforced === b.enforced &&
    a.namespace === b.namespace &&
    a.draining === b.draining &&
    a.leased === b.leased &&
    a.host === b.host &&
    a.instance === b.instance &&
    a.container?.project === b.container?.project &&
    a.container?.service === b.container?.service &&
    a.node === b.node &&
    a.nodeRole === b.nodeRole &&
    a.hostNetwork === b.hostNetwork &&
    a.silence === b.silence &&
    a.endpointProblem === b.endpointProblem &&
    a.confirmId === b.confirmId &&
    a.isLoginRevoked === b.isLoginRevoked &&
    a.disposable?.machine === b.disposable?.machine &&
    a.yieldsAddresses === b.yieldsAddresses &&
    a.hasOldAgent === b.hasOldAgent &&
    a.takesNodeRoutes === b.takesNodeRoutes &&
    a.runsWithoutAddress === b.runsWithoutAddress &&
    a.hasRowChecks === b.hasRowChecks &&
    a.unheardUnixMs === b.unheardUnixMs &&
    (a.check && b.check ? equals(CheckResultSchema, a.check, b.check) : a.check === b.check) &&
    isSameList(a.addresses, b.addresses, Object.is) &&
    isSameList(a.outbounds, b.outbounds, Object.is) &&
    isSameList(a.keys, b.keys, Object.is) &&
    isSameList(a.subnets, b.subnets, Object.is) &&
    isSameList(a.retiredKeys, b.retiredKeys, Object.is) &&
    isSameList(a.revokedKeys, b.revokedKeys, Object.is) &&
    isSameList(a.guestNetworks, b.guestNetworks, Object.is) &&
    isSameList(a.localAddresses, b.localAddresses, Object.is) &&
    isSameList(a.publishedPorts, b.publishedPorts, (x, y) => equals(PublishedPortSchema, x, y)) &&
    isSameMap(a.attributes, b.attributes) &&
    isSameLabels(a.labels, b.labels) &&
    isSameList(a.rows, b.rows, isSameRow) &&
    isSameList(a.withheldRows, b.withheldRows, isSameRow) &&
    a.allowedServices?.setUnixMs === b.allowedServices?.setUnixMs &&
    a.allowedServices?.patterns.join() === b.allowedServices?.patterns.join() &&
    isSameList(a.clusterPorts, b.clusterPorts, isSamePort) &&
    a.enforcedAt?.generation === b.enforcedAt?.generation &&
    a.enforcedAt?.configSequence === b.enforcedAt?.configSequence
  );
}

/** Remembers each object's last match, because replicas share these immutable parts. */
function cacheMatches<Part extends object>(isEqual: Equality<Part>): Equality<Part> {
  const matches = new WeakMap<Part, Part>();
  return (stored, reported) => {
    if (stored === reported || matches.get(reported) === stored) return true;
    if (!isEqual(stored, reported)) return false;
    matches.set(reported, stored);
    return true;
  };
}

function isSameList<Item>(a: readonly Item[], b: typeof a, isEqual: Equality<Item>): boolean {
  // The cast is safe: the lists have the same length.
  return a.length === b.length && a.every((item, at) => isEqual(item, b[at] as Item));
}

function isSameMap(a: Readonly<Record<string, string>>, b: typeof a): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
