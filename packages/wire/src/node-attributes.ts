/** The keys in `InventoryReport.attributes` with which the agent of a Kubernetes node describes itself. */
export const NODE_ATTRIBUTE = {
  /** `true` if the agent has a pod's token, with which it joins again after its node was removed. */
  rejoins: "rejoins",
  /** Where the agent gets its pods' addresses: `nri` or `registry`. */
  pods: "pods",
  /** The kernel's boot id. Present only while a new pod cannot start unprotected. */
  protectedBoot: "protected_boot",
  /** Why `protectedBoot` is absent. */
  unprotected: "unprotected",
} as const;
