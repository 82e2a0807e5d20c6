/**
 * Start of `WorkloadStatus.detail` for a guest whose host does not filter its packets, whatever
 * version the host has acknowledged. The reason follows.
 */
export const NOT_ENFORCED_DETAIL = "not enforced:";
