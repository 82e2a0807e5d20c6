import type { Configuration, ContainersSpec, WorkloadSpec } from "@ringwall/policy";
import type { Member } from "./authored.ts";
import { byBytes, effective, type Labels, selects } from "./inventory.ts";

/** Applies Containers documents, and then inventory units, to a whole fleet. */
export function membersOf(
  configuration: Configuration,
  workloads: Iterable<WorkloadSpec>,
): Member[] {
  const fleet = [...workloads];
  return fleet.map((workload) => {
    const { container } = workload;
    if (container === undefined) return { workload, ...effective(workload, configuration) };
    const host = fleet.find(({ id }) => id === workload.host);
    const grants = grantsOn(host, container.project, configuration);
    const mayServe = grants.length > 0 && namespaceOf(grants) === container.namespace;
    const { isLapsed: _, ...withdrawn } = workload;
    const granted: WorkloadSpec = {
      ...(grants.length > 0 ? workload : withdrawn),
      labels: { ...labelsOf(grants), ...workload.labels },
      rows: mayServe ? workload.rows : [],
      presence: grants.length > 0 ? workload.presence : "expired",
    };
    // A grant's mode and outbounds count like those of a unit that selects the guest.
    const units = grants.map(({ name, labels: _, ...grant }) => ({
      ...grant,
      name: `containers/${name}`,
      selector: { "*": [] },
    }));
    const inventory = [...configuration.inventory, ...units];
    return { workload: granted, ...effective(granted, { inventory }) };
  });
}

/** Returns the ids of the markers in a workload's policy, without their protocol suffix. */
export function markersOf(
  host: WorkloadSpec,
  configuration: Configuration,
  members: readonly Member[],
): string[] {
  if (!mayHost(host)) return [];
  const enforced = members
    .filter(({ workload, mode }) => workload.host === host.id && mode === "enforced")
    .flatMap(({ workload }) => workload.container?.project ?? []);
  const declared = (configuration.containers ?? []).map(({ project }) => project);
  return [...new Set([...declared, ...enforced])].flatMap((project) => {
    const grants = grantsOn(host, project, configuration);
    if (grants.length === 0)
      return enforced.includes(project) ? [`containers:withdrawn:${project}`] : [];
    const isEnforced = enforced.includes(project) || mayEnforce(host, grants, configuration);
    const parts = [
      "containers",
      isEnforced ? "enforced" : "admitted",
      project,
      namespaceOf(grants),
    ];
    return [parts.filter((part) => part !== "").join(":")];
  });
}

/** Tries a guest without a service, with an unknown one, and with each that any selector names. */
function mayEnforce(
  host: WorkloadSpec,
  grants: readonly ContainersSpec[],
  { inventory }: Configuration,
): boolean {
  const project = grants[0]?.project ?? "";
  const named = inventory.flatMap(({ selector = {} }) => Object.values(selector).flat());
  const base = { ...labelsOf(grants), "compose/project": project };
  const guests = [
    base,
    ...["unknown", ...named].map((name) => ({ ...base, "compose/service": name })),
  ];
  return (
    grants.some(({ mode }) => mode === "enforced") ||
    inventory
      .filter(({ mode }) => mode === "enforced")
      .some(({ workload, selector = {} }) =>
        workload === undefined
          ? guests.some((labels) => selects(selector, labels))
          : workload.startsWith(`${project}_`) && workload.endsWith(`_${host.id}`),
      )
  );
}

function mayHost({ host, labels }: WorkloadSpec): boolean {
  return host === undefined && labels["kubernetes.io/namespace"] === undefined;
}

function grantsOn(
  host: WorkloadSpec | undefined,
  project: string,
  configuration: Configuration,
): ContainersSpec[] {
  if (host === undefined || !mayHost(host)) return [];
  const { labels } = effective(host, configuration);
  return (configuration.containers ?? [])
    .filter((spec) => spec.project === project && selects(spec.hosts, labels))
    .sort((a, b) => byBytes(a.name, b.name));
}

function labelsOf(grants: readonly ContainersSpec[]): Labels {
  return Object.assign({}, ...grants.toReversed().map(({ labels }) => labels));
}

function namespaceOf(grants: readonly ContainersSpec[]): string {
  return grants.flatMap(({ namespace }) => namespace ?? [])[0] ?? "";
}
