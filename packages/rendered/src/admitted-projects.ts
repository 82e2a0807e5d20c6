/** A host's policy names the container projects that are admitted on it, in markers. */
import type { WorkloadPolicy } from "@ringwall/wire";
import { MARKER_PREFIXES, markersOf } from "./markers.ts";

/** What a host's policy says about one container project. */
export interface AdmittedProject {
  /** True if it may have an enforced guest. */
  readonly isEnforced: boolean;
  /** Set if no document admits it any more, but guests are still enforced. It gets no new guests. */
  readonly isWithdrawn?: true;
  /** The namespace in which its containers may serve. */
  readonly namespace?: string;
}

/** By the project's name. */
export type AdmittedProjects = ReadonlyMap<string, AdmittedProject>;

const PREFIX = MARKER_PREFIXES.containers;

/** Returns the ids of the projects' markers, without their protocol suffix. */
export function projectMarkerIds(projects: AdmittedProjects): string[] {
  return [...projects].map(([project, { isEnforced, isWithdrawn, namespace }]) => {
    const state = isWithdrawn ? "withdrawn" : isEnforced ? "enforced" : "admitted";
    return `${PREFIX}${state}:${project}${namespace === undefined ? "" : `:${namespace}`}`;
  });
}

/** Returns the projects that a host's policy admits. */
export function readAdmittedProjects(policy: WorkloadPolicy | undefined): AdmittedProjects {
  const projects = new Map<string, AdmittedProject>();
  for (const id of markersOf(policy, PREFIX)) {
    const [, state, project = "", namespace] = id.split(":");
    const isEnforced = state !== "admitted" || projects.get(project)?.isEnforced === true;
    projects.set(project, {
      isEnforced,
      ...(state === "withdrawn" && { isWithdrawn: true }),
      ...(namespace !== undefined && { namespace }),
    });
  }
  return projects;
}
