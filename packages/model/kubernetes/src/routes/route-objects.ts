import { asArray, asObject, type Json } from "../workloads/json.ts";
import { readMeta } from "../workloads/meta.ts";
import { DEFINITION_KIND, dropsPorts, hasLostPort } from "./dropped-ports.ts";
import { type RouteObject, readRoute } from "./read-route.ts";
import { statusEntries } from "./status-entries.ts";

interface Entry {
  /** The object as it was when its spec last changed. */
  readonly input: Json;
  readonly latest: Json;
}

/** Returns a key such as `TCPRoute pay/payments`. */
export function objectTitle(object: Json): string {
  const meta = readMeta(object);
  return `${String(object.kind)} ${meta?.namespace}/${meta?.name}`;
}

/** Holds a cluster's routes, ReferenceGrants and definition of HTTPRoutes. Takes the events of one watch for each kind, in order. */
export class RouteObjects {
  readonly #entries = new Map<string, Entry>();
  #inputs: readonly Json[] | undefined;
  #revision = 0;

  /** Grows with each change of `inputs`. */
  get revision(): number {
    return this.#revision;
  }

  /** It is the same list until more than a label or Ringwall's status changes. */
  get inputs(): readonly Json[] {
    this.#inputs ??= Array.from(this.#entries.values(), ({ input }) => input);
    return this.#inputs;
  }

  /** Returns a route with its current status and resource version, unless its spec has changed since. */
  latest(route: RouteObject): Json | undefined {
    const entry = this.#entries.get(route.title);
    return entry && readRoute(entry.input) === route ? entry.latest : undefined;
  }

  /** Replaces all objects of a kind. */
  replace(kind: string, items: readonly unknown[]): void {
    for (const { latest } of this.#entries.values()) if (latest.kind === kind) this.delete(latest);
    for (const item of items) this.put(item);
  }

  /** Adds or updates an object. */
  put(value: unknown): void {
    const { kind, metadata, spec: whole, status } = asObject(value);
    const spec = neededOf(kind, whole);
    // Annotations and managed fields can be far larger than the rest.
    const { namespace, name, uid, generation, creationTimestamp, resourceVersion } =
      asObject(metadata);
    const identity = { namespace, name, uid, generation, creationTimestamp };
    const latest = { kind, metadata: { ...identity, resourceVersion }, spec, status };
    const facts = { isClaimed: isClaimed(status), hasLostPort: hasLostPort(status, generation) };
    const input = { kind, metadata: identity, spec, ...facts };
    const title = objectTitle(latest);
    const former = this.#entries.get(title)?.input;
    const isSame = former !== undefined && JSON.stringify(former) === JSON.stringify(input);
    this.#entries.set(title, { input: isSame ? former : input, latest });
    if (!isSame) this.#changed();
  }

  /** Removes an object. */
  delete(value: unknown): void {
    if (this.#entries.delete(objectTitle(asObject(value)))) this.#changed();
  }

  #changed(): void {
    this.#inputs = undefined;
    this.#revision += 1;
  }
}

/** A cluster can have thousands of routes for Gateways, whose rules need no memory here. */
function neededOf(kind: unknown, spec: unknown): unknown {
  if (kind === DEFINITION_KIND) return { dropsPorts: dropsPorts(spec) };
  const parents = asArray(asObject(spec).parentRefs).map(asObject);
  return kind === "ReferenceGrant" || parents.some((ref) => ref.kind === "Service") ? spec : {};
}

function isClaimed(status: unknown): boolean {
  return statusEntries(status).others.some(
    ({ parentRef }) => asObject(parentRef).kind === "Service",
  );
}
