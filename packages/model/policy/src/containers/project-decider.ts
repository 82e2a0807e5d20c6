import { matches, selectorTerms } from "@ringwall/labels";
import type { AdmittedProject, AdmittedProjects } from "@ringwall/rendered/decide";
import type { Configuration, SelectorSpec } from "../model.ts";
import { type Grants, grantedLabels, grantedNamespace } from "./grants.ts";
import { PROJECT_LABEL, SERVICE_LABEL } from "./labels.ts";

/** No selector can name this service, because it is not a valid label value. */
const ANY_OTHER_SERVICE = "?";

/** Decides what a host's markers say about each container project. */
export class ProjectDecider {
  /** The selectors of the inventory units that enforce. */
  readonly #selectors: readonly SelectorSpec[];
  /** The ids that their own units enforce, by the host that a container guest's id ends with. */
  readonly #idsByHost: ReadonlyMap<string | undefined, readonly string[]>;

  constructor({ inventory }: Configuration) {
    const enforcing = inventory.filter(({ mode }) => mode === "enforced");
    this.#selectors = enforcing.flatMap(({ selector }) => (selector ? [selector] : []));
    const ids = enforcing.flatMap(({ workload }) => (workload?.includes("_") ? [workload] : []));
    this.#idsByHost = Map.groupBy(ids, (id) => id.split("_").at(-1));
  }

  /**
   * @param grants The documents that select the host.
   * @param enforced The projects of which the host has a guest in enforced mode.
   */
  decide(host: string, grants: Grants, enforced: ReadonlySet<string>): AdmittedProjects {
    const projects = new Map<string, AdmittedProject>();
    for (const project of enforced) projects.set(project, { isEnforced: true, isWithdrawn: true });
    for (const [project, own] of Map.groupBy(grants, (grant) => grant.project)) {
      const isEnforced = enforced.has(project) || this.#mayEnforce(host, project, own);
      const namespace = grantedNamespace(own);
      projects.set(project, { isEnforced, ...(namespace !== "" && { namespace }) });
    }
    return projects;
  }

  /** True if the configuration could enforce a guest that the host has not reported yet. */
  #mayEnforce(host: string, project: string, grants: Grants): boolean {
    if (grants.some(({ mode }) => mode === "enforced")) return true;
    if (this.#idsByHost.get(host)?.some((id) => id.startsWith(`${project}_`))) return true;
    const labels = grantedLabels({ [PROJECT_LABEL]: project }, grants);
    return this.#selectors.some((selector) => {
      const terms = selectorTerms(selector).filter(({ key }) => key === SERVICE_LABEL);
      const services = [ANY_OTHER_SERVICE, ...terms.flatMap(({ values }) => values)];
      return (
        matches(selector, labels) ||
        services.some((service) => matches(selector, { ...labels, [SERVICE_LABEL]: service }))
      );
    });
  }
}
