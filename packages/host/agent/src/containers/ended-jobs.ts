import type { AdmittedProjects } from "@ringwall/rendered";
import type { Container, ContainerList } from "@ringwall/wire";

/**
 * Returns the ended containers that stay in their guests until the registry has had their addresses, because
 * only then do their flows belong to their service. Those of an enforced project need not: they can call
 * nobody before that, and their peers would allow an address that is free.
 */
export function findUnreportedJobs(
  { containers, ended }: ContainerList,
  projects: AdmittedProjects,
  reportedRuns: ReadonlySet<string> = new Set(),
): Container[] {
  const taken = new Set(containers.flatMap(({ addresses }) => addresses));
  const jobs: Container[] = [];
  for (const job of ended.toReversed()) {
    const addresses = job.addresses.filter((address) => !taken.has(address));
    for (const address of addresses) taken.add(address);
    const project = job.name && projects.get(job.name.project);
    if (project === undefined || project.isEnforced || reportedRuns.has(job.run)) continue;
    jobs.push({
      ...job,
      addresses,
      publishedPorts: [],
      services: [],
      unprotected: "",
      lacksImage: false,
    });
  }
  return jobs;
}
