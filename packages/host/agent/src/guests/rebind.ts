import type { GuestBinding } from "@ringwall/guest-tables";
import { type BindingInputs, type Bindings, bindGuests, loadedBodies } from "./bindings.ts";
import type { Guest } from "./guest.ts";

/** Bindings, with the inputs that they follow from. */
export interface DerivedBindings extends Bindings {
  readonly inputs: BindingInputs;
}

/**
 * Returns what `bindGuests` returns, with the objects of `before` for the bindings that are equal.
 * If only the rules in bodies have changed, it just exchanges those bodies.
 */
export function rebind(
  before: DerivedBindings | undefined,
  inputs: BindingInputs,
): DerivedBindings {
  if (before === undefined) return { ...bindGuests(inputs), inputs };
  const changed = hasSameSetting(before, inputs) && guestsWithNewRules(before.inputs, inputs);
  const next = changed ? exchangeBodies(before, inputs, changed) : bindAgain(before, inputs);
  // Keeping `previous` would keep the replaced bodies in memory.
  return { ...next, inputs: { ...inputs, previous: next.bodies } };
}

/** True if all inputs except the listed guests are as before, and no binding depends on a digest. */
function hasSameSetting(before: DerivedBindings, now: BindingInputs): boolean {
  const was = before.inputs;
  return (
    !before.hasSharedAddress &&
    [was, now].every(
      ({ refused, lost, list }) => !refused.size && !lost?.size && !list.isRestored,
    ) &&
    (now.running === undefined
      ? was.running === undefined
      : isSameList(was.running, now.running) && now.previous === before.bodies) &&
    was.found === now.found &&
    was.hasVms === now.hasVms &&
    was.containers === now.containers &&
    was.restored === now.restored &&
    was.alwaysCloses === now.alwaysCloses &&
    was.list.hasEnforced === now.list.hasEnforced &&
    isSameList(was.networks, now.networks) &&
    isSameList(was.list.networks, now.list.networks) &&
    isSameList([...(was.open ?? [])], [...(now.open ?? [])]) &&
    isSameList([...(was.list.closedForeign ?? [])], [...(now.list.closedForeign ?? [])])
  );
}

/** Returns the guests with another body, or undefined if a guest, address or mode has changed. */
function guestsWithNewRules(
  was: BindingInputs,
  now: BindingInputs,
): Map<string, Guest> | undefined {
  if (was.list.guests.size !== now.list.guests.size) return undefined;
  const changed = new Map<string, Guest>();
  for (const guest of now.list.guests.values()) {
    const known = was.list.guests.get(guest.workload);
    if (known === guest) continue;
    const isSameGuest =
      known?.instance === guest.instance &&
      known.body.policy.mode === guest.body.policy.mode &&
      isSameList(known.addresses, guest.addresses) &&
      now.restored.has(known) === now.restored.has(guest);
    if (!isSameGuest) return undefined;
    if (known.body !== guest.body) changed.set(guest.workload, guest);
  }
  return changed;
}

function exchangeBodies(
  before: Bindings,
  { list, containers }: BindingInputs,
  changed: ReadonlyMap<string, Guest>,
): Bindings {
  if (changed.size === 0) return before;
  const bodies = new Map(before.bodies);
  const bindings = new Map(before.table.bindings);
  for (const { key, workload, instance, addresses } of before.running) {
    const guest = changed.get(workload);
    if (guest?.instance !== instance || !bodies.has(key)) continue;
    bodies.set(key, guest.body);
    const binding = { workload, instance, rules: guest.body };
    for (const address of addresses.filter((each) => !containers?.fixed.has(each))) {
      const run = containers?.runs.get(address);
      bindings.set(address, run === undefined ? binding : { ...binding, run });
    }
  }
  const table = { ...before.table, bindings, bodies: loadedBodies(list, bodies) };
  return { ...before, bodies, table };
}

function bindAgain({ table: was }: Bindings, inputs: BindingInputs): Bindings {
  const next = bindGuests(inputs);
  const bindings = new Map<string, GuestBinding>();
  for (const [address, binding] of next.table.bindings) {
    const known = was.bindings.get(address);
    const isSame =
      known?.rules === binding.rules &&
      known.workload === binding.workload &&
      known.instance === binding.instance &&
      known.run === binding.run;
    bindings.set(address, isSame ? known : binding);
  }
  const { networks } = isSameList(was.networks, next.table.networks) ? was : next.table;
  return { ...next, table: { ...next.table, bindings, networks } };
}

function isSameList<T>(one: readonly T[] | undefined, other: readonly T[]): boolean {
  return one?.length === other.length && one.every((item, at) => item === other[at]);
}
