import type { Operator } from "../plane/operator.ts";
import { APP, Ring, rule, ruleset } from "../ring.ts";
import type { CountedChange, CountedEstate } from "./counted-estate.ts";

const GUESTS_PER_HOST = 100;

/** The changes of `npm run bench peer`, and one more: `all` only changes a rule, and `added` adds one. */
export function peerEstate(size: number): CountedEstate {
  const ring = new Ring(size, size / GUESTS_PER_HOST);
  const changes = new Map<string, CountedChange>();
  for (const [name, { affected, make }] of ring.changes()) {
    // The cast is safe: a change only commits or reports.
    changes.set(name, { affected, make: (operator) => make(operator as Operator, 0) });
  }
  const added = ruleset("added", { fleet: ["all"] }, [
    rule("in", [{ cidr: "10.251.0.0/16" }], 9300),
  ]);
  changes.set("added", {
    affected: size,
    make: (operator) => operator.commit([added], "a new rule"),
  });
  return { tree: ring.tree(), hosts: ring.hosts(), guests: ring.workloads(), changes };
}

/**
 * One pod gets a new address under each of four rules: its neighbours admit it, 20 DNS pods admit
 * every pod, a quarter of the fleet admits itself, and every pod admits it as a monitor. `size` is
 * at least 400, so that the pod's neighbours lie in that quarter.
 */
export function wideEstate(size: number): CountedEstate {
  const ring = new Ring(size, size / GUESTS_PER_HOST);
  const guests = ring.workloads().map((pod, index) => ({
    ...pod,
    labels: { ...pod.labels, namespace: index < size / 4 ? "large" : "other" },
  }));
  const pod = guests[3 * APP];
  if (pod === undefined) throw new Error(`${size} pods are too few`);
  let moves = 0;
  const make: CountedChange["make"] = (operator) => {
    moves += 1;
    return operator.report({ ...pod, addresses: [`10.200.${moves >> 8}.${moves & 255}`] });
  };
  const allow = (affected: number, scope: object, workloads: object): CountedChange => ({
    affected,
    make: (operator) =>
      operator.commit([ruleset("wide", scope, [rule("in", [{ workloads }], 53)])], "a wide rule"),
  });
  const [all, large] = [{ fleet: ["all"] }, { namespace: ["large"] }];
  const changes = new Map<string, CountedChange>([
    ["neighbours", { affected: 2 * APP + 1, make }],
    ["dns", { affected: 3 * APP + 1, make, setup: allow(APP, { app: ["app-0"] }, all) }],
    ["namespace", { affected: size / 4, make, setup: allow(size / 4, large, large) }],
    ["monitor", { affected: size, make, setup: allow(size, all, { app: ["app-3"] }) }],
  ]);
  return { tree: ring.tree(), hosts: ring.hosts(), guests, changes };
}
