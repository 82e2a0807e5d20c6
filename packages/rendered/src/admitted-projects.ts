/** A host's policy names the container projects that are admitted on it, in markers. */
import type { WorkloadPolicy } from "@ringwall/wire";
import { MARKER_PREFIXES, markersOf } from "./markers.ts";

/** Whether each admitted project may have an enforced guest, by the project's name. */
export type AdmittedProjects = ReadonlyMap<string, { readonly isEnforced: boolean }>;

const PREFIX = MARKER_PREFIXES.containers;

/** Returns the ids of the projects' markers, without their protocol suffix. */
export function projectMarkerIds(projects: AdmittedProjects): string[] {
  return [...projects].map(
    ([project, { isEnforced }]) => `${PREFIX}${isEnforced ? "enforced" : "admitted"}:${project}`,
  );
}

/** Returns the projects that a host's policy admits. */
export function readAdmittedProjects(policy: WorkloadPolicy | undefined): AdmittedProjects {
  const projects = new Map<string, { isEnforced: boolean }>();
  for (const id of markersOf(policy, PREFIX)) {
    const [, state, project = ""] = id.split(":");
    const isEnforced = state !== "admitted" || projects.get(project)?.isEnforced === true;
    projects.set(project, { isEnforced });
  }
  return projects;
}
