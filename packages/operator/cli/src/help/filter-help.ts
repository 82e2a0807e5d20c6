/** Explains the filter syntax, for the description of a command that takes a filter. */
export const FILTER_HELP =
  "All terms of a filter must match: a label (role=web|api, env!=prod), an address or prefix, or " +
  "state=, mode=, node= or agent= with a value. A word finds part of an id, or the workloads on a " +
  "node of that name, and quarantined finds those in quarantine. In flows and in explain, a whole id finds only that workload. ! excludes " +
  'a word or an address, and before a label key it means "has no such label".';
