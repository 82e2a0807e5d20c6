/**
 * Entries of a release that cannot come back, each with its reason. Do not add to this list to
 * make the test pass: restore what was lost.
 */
export const WITHDRAWN: readonly string[] = [
  // In 0efa1bd any client could publish as any workload. Agent subjects now contain the host's
  // public key, which NATS enforces. Agents of that release keep their policy until they join.
  "subject rw.agent.*.down",
  "subject rw.agent.*.hello",
  "subject rw.agent.*.up.*",
];
