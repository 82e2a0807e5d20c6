/** The container projects that a change starts to enforce, and what that does to their hosts' image builds. */
import { workloadRoles } from "@ringwall/policy";
import { ContainerNoteKind, type WorkloadStatus } from "@ringwall/wire";
import { formatIdList } from "../text/id-list.ts";
import type { BeforeAfter } from "./before-after.ts";
import type { HostProject, ModeEffect } from "./change.ts";

/** What to do about image builds on a closed default network. */
export const DEFAULT_NETWORK_FIX =
  "recreate the container on a network of its own, or build with `--network=host`";

/** Returns the projects that get their first enforced guest on a host. */
export function findEnforcedProjects({ before, after, workloads }: BeforeAfter): HostProject[] {
  const hosts = new Set(workloads.flatMap(({ host, container }) => (container && host) ?? []));
  const involved = workloads.filter(({ id, container }) => container || hosts.has(id));
  const enforcedBy = (configuration: BeforeAfter["after"]) => {
    const found = new Map<string, HostProject>();
    for (const [at, { mode }] of workloadRoles(configuration, involved).entries()) {
      const { host = "", container } = involved[at] ?? {};
      if (container === undefined || mode !== "enforced") continue;
      found.set(`${host} ${container.project}`, { host, project: container.project });
    }
    return found;
  };
  if (hosts.size === 0) return [];
  const were = enforcedBy(before);
  return [...enforcedBy(after)].flatMap(([key, each]) => (were.has(key) ? [] : each));
}

/** Finds those of `projects` that close their host's default network, by the hosts' notes. */
export function findStoppedBuilds(
  projects: readonly HostProject[],
  statuses: Iterable<WorkloadStatus>,
): Pick<ModeEffect, "stopsBuilds" | "mayStopBuilds"> {
  const notes = new Map(
    Array.from(statuses, ({ workload, containerNotes }) => [
      workload,
      containerNotes.find(({ kind }) => kind === ContainerNoteKind.DEFAULT_NETWORK),
    ]),
  );
  const stopsBuilds: HostProject[] = [];
  const mayStopBuilds: HostProject[] = [];
  for (const each of projects) {
    const { names = [], count = 0 } = notes.get(each.host) ?? {};
    // Each name begins with a project, and a note has only the first few.
    if (names.some((name) => name.split(" ")[0] === each.project)) stopsBuilds.push(each);
    else if (count > names.length) mayStopBuilds.push(each);
  }
  return {
    ...(stopsBuilds.length > 0 && { stopsBuilds }),
    ...(mayStopBuilds.length > 0 && { mayStopBuilds }),
  };
}

/** Formats the result of `findStoppedBuilds`. */
export function stoppedBuildLines({ stopsBuilds = [], mayStopBuilds = [] }: ModeEffect): string[] {
  const lines = (projects: readonly HostProject[], text: string) =>
    projects.length === 0
      ? []
      : [
          `${text}: ${formatIdList(projects.map(({ host, project }) => `${project} on ${host}`))}`,
          `  ${DEFAULT_NETWORK_FIX}`,
        ];
  return [
    ...lines(stopsBuilds, "image builds lose their network, the default one, which these use"),
    ...lines(mayStopBuilds, "image builds lose their network if these use the default one"),
  ];
}
