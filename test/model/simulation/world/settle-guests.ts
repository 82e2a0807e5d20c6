import { AgentState, type WorkloadRecord } from "@ringwall/wire";
import { hex, short } from "../check/hex.ts";
import type { Bodies } from "../check/render-oracle.ts";
import type { GuestMachine } from "../host/guest-machine.ts";
import { GUESTS, isPod } from "../schedule/guests.ts";
import type { World } from "./world.ts";

/** A registered guest on a host that a gateway serves. */
interface Placed {
  readonly record: WorkloadRecord;
  readonly machine: GuestMachine;
  /** The addresses that the host knows the guest to have. */
  readonly addresses: readonly string[];
}

/** Describes the first guest whose host differs from the full render `bodies`, or returns "". */
export function unsettledGuest(world: World, bodies: Bodies): string {
  for (const { record, machine, addresses } of placedGuests(world)) {
    const { id, host, instance } = record;
    const wanted = bodies.get(id);
    if (wanted === undefined || machine.refuses.has(wanted)) continue;
    const held = world.checker.guests.hosts.get(host)?.held.get(id);
    if (held?.body.digest !== wanted || held.instance !== instance) {
      const has = `${short(held?.body.digest ?? "")} for ${id} "${held?.instance ?? ""}"`;
      return `${host} has ${has}, a full render gives ${short(wanted)} for "${instance}"`;
    }
    for (const address of addresses) {
      const rules = machine.table?.bindings.get(address)?.rules;
      if (typeof rules !== "object" || rules.digest !== wanted) {
        return `${host} does not apply the policy of ${id} to ${address}`;
      }
      if (!isPod(id) && !record.addresses.map(withoutLength).includes(address)) {
        return `${id} is not registered with its address ${address}`;
      }
    }
  }
  return unassignedPod(world) || leftover(world);
}

/**
 * Describes the first guest whose listed state is wrong, or returns "". Call it once the hosts have
 * converged: a guest is then synced exactly if its policy applies to every address that it has.
 */
export function misreportedGuest(world: World): string {
  for (const { record, machine, addresses } of placedGuests(world)) {
    const { id, host } = record;
    const row = world.statuses.find(({ workload }) => workload === id);
    const head = world.checker.head(id);
    const isBound = addresses.length > 0 || record.addresses.length === 0;
    const isInForce = isBound && !machine.refuses.has(head?.digest ?? "");
    const isSynced = row?.state === AgentState.SYNCED;
    const isCurrent = row?.host === host && hex(row.ackedDigest) === head?.digest;
    if (isInForce ? !(isSynced && isCurrent) : isSynced) {
      const listed = `${row?.state} "${row?.detail}" on ${row?.host}`;
      return `${id} is ${isInForce ? "" : "not "}in force on ${host}, and has state ${listed}`;
    }
  }
  return "";
}

function placedGuests(world: World): Placed[] {
  const { current } = world.checker.registry;
  return GUESTS.flatMap((id) => {
    const record = current.get(id);
    const machine = record && servedMachine(world, record.host);
    if (record === undefined || machine === undefined) return [];
    const running = [...machine.running.values()].find(
      ({ workload, instance }) => workload === id && instance === record.instance,
    );
    const addresses =
      machine.source === "local" ? (running?.addresses ?? []) : record.addresses.map(withoutLength);
    return { record, machine, addresses };
  });
}

/** Returns a host's guest parts if the host is registered with a key. */
function servedMachine(world: World, host: string): GuestMachine | undefined {
  const hasKey = (world.checker.registry.current.get(host)?.keys.length ?? 0) > 0;
  return hasKey ? world.members.get(host)?.host.guests : undefined;
}

function unassignedPod(world: World): string {
  for (const { id, node, host } of world.checker.registry.current.values()) {
    if (node !== "" && node !== host && servedMachine(world, node) !== undefined) {
      return `${id} is not the guest of its node ${node}`;
    }
  }
  return "";
}

/** Describes a policy that a host keeps for a guest that has left it and has stopped. */
function leftover(world: World): string {
  for (const [host, { held }] of world.checker.guests.hosts) {
    const machine = servedMachine(world, host);
    if (machine === undefined) continue;
    const running = [...machine.running.values()].map(({ workload }) => workload);
    for (const id of held.keys()) {
      // A pod without a host may be waiting for its node to join again, so it is not withdrawn.
      const assigned = world.checker.registry.current.get(id)?.host;
      if (assigned !== host && assigned !== "" && !running.includes(id)) {
        return `${host} still holds the policy of ${id}, which has left`;
      }
    }
  }
  return "";
}

function withoutLength(address: string): string {
  return address.replace(/\/\d+$/, "");
}
