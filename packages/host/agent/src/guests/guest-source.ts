import type { ContainerPlan, LocalGuest } from "./bindings.ts";

/**
 * Where the guests' addresses come from. `guests` is undefined until the local source has listed
 * them, and then includes those of `containers`. Each change makes a new object.
 */
export type GuestSource =
  | { readonly kind: "registry" }
  | {
      readonly kind: "local";
      readonly guests: ReadonlyMap<string, LocalGuest> | undefined;
      readonly containers?: ContainerPlan | undefined;
    };

/** Returns a local source. `guests` is undefined while only the containers are known. */
export function localSource(
  guests: readonly LocalGuest[] | undefined,
  containers?: ContainerPlan,
): GuestSource {
  const all = guests && [...guests, ...(containers?.guests ?? [])];
  return { kind: "local", guests: all && new Map(all.map((each) => [each.key, each])), containers };
}

/** Returns the guests that a local source has listed, by key. */
export function runningGuests(
  source: GuestSource | undefined,
): ReadonlyMap<string, LocalGuest> | undefined {
  return source?.kind === "local" ? source.guests : undefined;
}

/** True if a local source lists the guest, or has no list yet. Without `instance`, any counts. */
export function mayBeRunning(source: GuestSource, workload: string, instance?: string): boolean {
  if (source.kind === "registry") return false;
  if (source.guests === undefined) return true;
  return [...source.guests.values()].some(
    (guest) => guest.workload === workload && guest.instance === (instance ?? guest.instance),
  );
}
