/** How much of an agent's memory a cluster's policies may need. */
export interface Budgets {
  /** For the policies of one namespace, on any one node. */
  readonly namespaceMib: number;
  /** For all policies on one node. */
  readonly nodeMib: number;
}

/** These fit the chart's limit of 512 MiB for an agent: see docs/setup/sizing.md. */
export const DEFAULT_BUDGETS: Budgets = { namespaceMib: 224, nodeMib: 288 };
