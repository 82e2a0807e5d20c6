import {
  type ContainersSpec,
  containerLabels,
  type InventorySpec,
  type WorkloadSpec,
} from "@ringwall/policy";
import type { SeededRandom } from "./seeded-random.ts";
import { OUTBOUNDS, randomLabels, randomSelector } from "./small-estate.ts";

export const CONTAINERS_NAMES = ["blue", "green", "red"] as const;

const PROJECTS = ["shop", "shop", "blog"] as const;
const SERVICES = ["web", "db", ""] as const;
const HOSTS = ["w0", "w0", "w1", "w2"] as const;
const MODES = ["visibility", "simulation", "enforced"] as const;

export function randomContainers(name: string, chance: SeededRandom): ContainersSpec {
  return {
    name,
    project: chance.pick(PROJECTS),
    hosts: chance.happens(0.4) ? { "app?": ["*"] } : randomSelector(chance),
    ...(chance.happens(0.8) && { labels: randomLabels(chance) }),
    ...(chance.happens(0.5) && { mode: chance.pick(MODES) }),
    ...(chance.happens(0.7) && { namespace: chance.pick(["shop", "shop", "ops"] as const) }),
    ...(chance.happens(0.3) && { outbounds: chance.some(OUTBOUNDS, 2) }),
  };
}

/** Sometimes turns a workload into a container guest. Its host may be missing, or a guest itself. */
export function asContainer(spec: WorkloadSpec, chance: SeededRandom): WorkloadSpec {
  const { host: _, container, ...plain } = spec;
  if (HOSTS.some((id) => id === spec.id) && chance.happens(0.9))
    return container === undefined ? spec : plain;
  if (!chance.happens(0.6)) return spec;
  const project = chance.pick(PROJECTS);
  return {
    ...spec,
    host: chance.pick(HOSTS),
    labels: containerLabels({ project, service: chance.pick(SERVICES) }),
    container: { project, namespace: "shop" },
  };
}

/** Sometimes aims an inventory unit at container guests. */
export function forContainers(unit: InventorySpec, chance: SeededRandom): InventorySpec {
  if (!chance.happens(0.4)) return unit;
  if (unit.workload !== undefined)
    return { ...unit, workload: `shop_${unit.name}_${chance.pick(HOSTS)}` };
  const key = chance.pick(["compose/service", "compose/service", "compose/service!"] as const);
  const project = chance.happens(0.5)
    ? { "compose/project": [chance.pick(PROJECTS)] }
    : unit.selector;
  return { ...unit, selector: { ...project, [key]: [chance.pick(["web", "db"] as const)] } };
}
