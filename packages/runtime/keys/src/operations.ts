/**
 * The operations that people may call, listed under the least privileged role that may call them.
 * Each role also has the operations of the roles before it. An admin may do everything.
 */
export const OPERATIONS = {
  viewer: [
    "service.status",
    "service.get",
    "service.list",
    "lease.get",
    "status.*",
    "policy.*",
    "workload.list",
    "workload.claims",
    "workload.watch",
    "version.watch",
    "watch.credit.*",
    "config.get-blob",
    "config.tree",
    "config.commits",
    "config.trace",
  ],
  // Flows reveal addresses, and previews the labels of namespaces, so both need a higher role.
  observer: ["flow.*", "workload.translate"],
  author: ["config.blob", "config.commit"],
  operator: [
    "workload.report.*",
    "workload.admit.*",
    "workload.deregister.*",
    "agent.revoke.*",
    "lease.lift",
    "audit.list",
    // Not a real operation: it represents the right to commit workload labels and modes.
    "config.inventory",
  ],
} as const;

/** Returns whether an operation is read-only. All other operations must be signed. */
export function isReadOnlyOperation(operation: string): boolean {
  const { viewer, observer } = OPERATIONS;
  return [...viewer, ...observer].some((pattern) => matches(pattern, operation));
}

/** Returns whether a subject matches a NATS pattern with `*` and `>` wildcards. */
export function matches(pattern: string, subject: string): boolean {
  const wanted = pattern.split(".");
  const parts = subject.split(".");
  const isOpen = wanted.at(-1) === ">" && parts.length >= wanted.length;
  return (
    (isOpen || wanted.length === parts.length) &&
    wanted.every((part, index) => part === "*" || part === ">" || part === parts[index])
  );
}
