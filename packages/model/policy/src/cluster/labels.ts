/** The labels that the registrar derives for pods and nodes, and on which rendering depends. */

/** Label that carries a pod's namespace. */
export const NAMESPACE_LABEL = "kubernetes.io/namespace";

/** Label of the pods on the host's network. */
export const HOST_NETWORK_LABEL = "kubernetes.io/pod/host-network";

/** Label of a pod with too many labels. Its value is a digest of all of them. */
export const OVERFLOW_LABEL = "kubernetes.io/pod/labels";

/** Label of the workloads that joined as nodes. No pod can set a key with a second slash. */
export const NODE_LABEL = "kubernetes.io/role/node";

/**
 * Prefix of the labels copied from a Node object. A kubelet can give its own node almost any label,
 * such as `app=db`, so without the prefix it could match rules that are meant for other workloads.
 */
export const NODE_LABEL_PREFIX = "kubernetes.io/node/";

/** Label that carries a node's zone. */
export const ZONE_LABEL: string = `${NODE_LABEL_PREFIX}topology.kubernetes.io/zone`;
