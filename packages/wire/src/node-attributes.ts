/** The keys in `InventoryReport.attributes` with which the agent of a Kubernetes node describes itself. */
export const NODE_ATTRIBUTE = {
  /** `true` if the agent joins again after it was removed: a node with its pod's token, or a disposable host. */
  rejoins: "rejoins",
  /** Where the agent gets its pods' addresses: `nri` or `registry`. */
  pods: "pods",
  /** `true` while the agent keeps pods from forging addresses, on bridges and through tunnels too. */
  checksSources: "checks_sources",
  /** The kernel's boot id. Present only while a new pod cannot start unprotected. */
  protectedBoot: "protected_boot",
  /** Why `protectedBoot` is absent. */
  unprotected: "unprotected",
  /** A `BootGateState`. Absent if the gate is off. */
  bootGate: "boot_gate",
} as const;

/** Whether a node's boot gate would hold pods after a reboot, and if not, why. */
export type BootGateState =
  | "active"
  /** The node has had no policy yet. */
  | "waiting"
  /** The gate is installed, but nothing shows that the runtime uses it. */
  | "unconfirmed"
  /** The CNI configuration directory is in memory, or lost the gate at the last reboot. */
  | "volatile"
  | "no-shell"
  /** The CNI configuration directory has no valid network. */
  | "no-network"
  /** The network's configuration takes no plugin from its folder. */
  | "not-chainable"
  /** The directory of the CNI plugins lacks one that the network uses. */
  | "no-plugins"
  | "unwritable";
