/** Reads the Gateway API's routes. */

import { LIMITS } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import {
  attempt,
  invalid,
  readFields,
  readInteger,
  readText,
  UntranslatableError,
} from "../policies/fields.ts";
import { asArray, asObject, asString, type Json } from "../workloads/json.ts";
import { readMeta } from "../workloads/meta.ts";
import { readBackendRefs, readHttpBackendRefs } from "./read-rules.ts";
import { GATEWAY_GROUP, isRouteKind, type RouteKind } from "./route-kinds.ts";

/** The limits of the CustomResourceDefinitions, which a manifest in a preview has not passed. */
export const PARENTS_MAX = 32;
const BACKENDS_MAX = 16;
const WEIGHT_MAX = 1_000_000;

/** A parentRef that names a Service. */
export interface ParentRef {
  /** As it is in the object. The status repeats it. */
  readonly written: Json;
  readonly namespace: string;
  /** `namespace/name`. */
  readonly service: string;
  readonly port: number | undefined;
  /** The name of a port; empty for all. */
  readonly section: string;
}

/** One entry of `backendRefs`. */
export interface BackendRef {
  readonly isService: boolean;
  readonly namespace: string;
  /** `namespace/name`. */
  readonly service: string;
  readonly port: number | undefined;
  readonly weight: number;
}

/** The parts of a route's spec that concern Services. */
interface RouteRefs {
  readonly parents: readonly ParentRef[];
  readonly backends: readonly BackendRef[];
}

/** A route of any kind. */
export interface RouteObject {
  readonly kind: RouteKind;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** Such as `TCPRoute pay/payments`. */
  readonly title: string;
  /** 0 if the cluster does not have the object yet. */
  readonly generation: number;
  /** Unix milliseconds. An object that the cluster does not have yet is the newest. */
  readonly createdUnixMs: number;
  /** The parentRefs that name a Service, even if the spec is malformed. Others are not Ringwall's. */
  readonly serviceParents: readonly Json[];
  /** True if a parentRef has the kind Service, but the default group, in which that kind does not exist. */
  readonly lacksGroup: boolean;
  /** True if another controller, such as a service mesh, has written a status for a Service. */
  readonly isClaimed: boolean;
  /** True if the API server may have dropped a parent's port when it stored this generation. */
  readonly hasLostPort: boolean;
  readonly refs: RouteRefs | UntranslatableError;
}

/** True for a reference to the kind Service. The specification's examples write its group as "core" too. */
export function isServiceKind(group: unknown, kind: unknown): boolean {
  return (group === "" || group === "core") && kind === "Service";
}

/** Reads one of `RouteObjects.inputs`. Returns undefined for an object of another kind, or without a name. */
export const readRoute = memoize((value: Json): RouteObject | undefined => {
  const { kind } = value;
  const meta = readMeta(value);
  if (meta === undefined || !isRouteKind(kind)) return undefined;
  const { namespace, name, uid } = meta;
  const { generation, creationTimestamp } = asObject(value.metadata);
  const parents = asArray(asObject(value.spec).parentRefs).map(asObject);
  const serviceParents = parents.filter((each) => isServiceKind(each.group, each.kind));
  const isClaimed = value.isClaimed === true;
  const readBackends = kind === "HTTPRoute" ? readHttpBackendRefs : readBackendRefs;
  return {
    kind,
    namespace,
    name,
    uid,
    title: `${kind} ${namespace}/${name}`,
    generation: typeof generation === "number" ? generation : 0,
    createdUnixMs: Date.parse(asString(creationTimestamp)) || Number.MAX_SAFE_INTEGER,
    serviceParents,
    isClaimed,
    hasLostPort: value.hasLostPort === true,
    lacksGroup:
      !isClaimed &&
      parents.some(
        (each) => each.kind === "Service" && (each.group ?? GATEWAY_GROUP) === GATEWAY_GROUP,
      ),
    refs: attempt(() => readRefs(readBackends(value.spec), serviceParents, namespace)),
  };
});

function readRefs(
  backends: readonly unknown[],
  parents: readonly Json[],
  namespace: string,
): RouteRefs {
  refuseMore("parentRefs", parents.length, PARENTS_MAX);
  refuseMore("backendRefs", backends.length, BACKENDS_MAX);
  return {
    parents: parents.map((each) => readParent(each, namespace)),
    backends: backends.map((each) => readBackend(each, namespace)),
  };
}

function refuseMore(field: string, count: number, max: number): void {
  if (count > max) throw new UntranslatableError(`${count} ${field}, but the limit is ${max}`);
}

function readParent(written: Json, own: string): ParentRef {
  const known = ["group", "kind", "namespace", "name", "port", "sectionName"];
  const ref = readFields(written, "parentRefs", known);
  return { written, ...readTarget(ref, own), section: readText(ref.sectionName, "sectionName") };
}

function readBackend(value: unknown, own: string): BackendRef {
  const known = ["group", "kind", "namespace", "name", "port", "weight"];
  const ref = readFields(value, "backendRefs", known);
  return {
    ...readTarget(ref, own),
    isService: isServiceKind(readText(ref.group, "group"), readText(ref.kind ?? "Service", "kind")),
    weight: readInteger(ref.weight ?? 1, "weight", 0, WEIGHT_MAX),
  };
}

function readTarget(ref: Json, own: string): Pick<ParentRef, "namespace" | "service" | "port"> {
  const namespace = readText(ref.namespace, "namespace") || own;
  if (!/^[a-z0-9-]{1,63}$/.test(namespace)) throw invalid("namespace", namespace);
  const name = readText(ref.name, "name");
  if (name === "") throw invalid("name", ref.name);
  return {
    namespace,
    // The API server allows any text as a name. No Service's name has a question mark.
    service: `${namespace}/${name.slice(0, 64).replace(/[^\w.-]/g, "?")}`,
    port: ref.port === undefined ? undefined : readInteger(ref.port, "port", 1, LIMITS.port),
  };
}
