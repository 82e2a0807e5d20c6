import type { WorkloadRecord } from "./gen/ringwall/v1/registry_pb.ts";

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
  /** The installer has not reported lately, as when its pod cannot mount the CNI directories. */
  | "no-installer"
  /** The node has had no policy yet. */
  | "waiting"
  /** The gate is installed, but nothing shows that the runtime uses it. */
  | "unconfirmed"
  /** containerd does not look for plugins in the given directory. */
  | "unused-directory"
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

/** Why a boot gate is not active, and what makes it so. Without a `fix`, the gate does not fit the node. */
export interface BootGateCause {
  readonly reason: string;
  readonly fix?: string;
}

export const BOOT_GATE_CAUSES: Readonly<Record<Exclude<BootGateState, "active">, BootGateCause>> = {
  "no-installer": {
    reason: "the boot gate's installer is not running",
    fix: "see the events of the node's boot-gate pod",
  },
  waiting: { reason: "the boot gate waits for the first policy", fix: "see the agent's log" },
  unconfirmed: {
    reason: "the runtime has not used the boot gate",
    fix: "check both directories in agent.cni, and start a pod there",
  },
  "unused-directory": {
    reason: "containerd uses another directory of CNI plugins",
    fix: "set agent.cni.binDirectory to the one in the log of the node's boot-gate pod",
  },
  volatile: { reason: "a reboot can erase the boot gate" },
  "no-shell": { reason: "the boot gate needs /bin/sh" },
  "no-network": {
    reason: "the boot gate finds no CNI network",
    fix: "set agent.cni.configDirectory",
  },
  "not-chainable": { reason: "the CNI network takes no further plugin" },
  "no-plugins": {
    reason: "the boot gate does not find the network's CNI plugins",
    fix: "set agent.cni.binDirectory",
  },
  unwritable: {
    reason: "the boot gate cannot be written",
    fix: "see the logs of the node's boot-gate pod and agent",
  },
};

export function isBootGateState(text: string): text is BootGateState {
  return text === "active" || Object.hasOwn(BOOT_GATE_CAUSES, text);
}

/** A runtime does not tell its plugins whether they are required, so the operator sets this label of the Node. */
export const PLUGIN_REQUIRED_LABEL = "ringwall.io/nri-required";

/** True if a node's workload has that label. Its pods then wait for the agent without a boot gate. */
export function requiresNriPlugin({
  labels,
  attributes,
}: Pick<WorkloadRecord, "labels" | "attributes">): boolean {
  const isLabelled = labels[`kubernetes.io/node/${PLUGIN_REQUIRED_LABEL}`] === "true";
  return isLabelled && attributes[NODE_ATTRIBUTE.pods] === "nri";
}
