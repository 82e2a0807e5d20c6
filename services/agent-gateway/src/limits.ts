/** Interval of heartbeats and pulses in milliseconds. */
export const HEARTBEAT_MS = 10_000;

/** Silent intervals after which an agent counts as gone. */
export const DEAD_INTERVALS = 3;

/** Pushes to one agent that wait for their acknowledgement; more are coalesced into one. */
export const WINDOW = 4;

/**
 * Messages of one agent that are read within a second: it acknowledges each push, and says little by
 * itself.
 */
export const MESSAGES_PER_SECOND = 200;

/** Sessions for ids that nobody has registered, of all hosts together: one can have any number of keys. */
export const UNREGISTERED_LIMIT = 10_000;

/** Largest body of one message; a snapshot above it travels in chunks of this size. */
export const MESSAGE_BYTES = 512 * 1024;

/** Highest level of the wire contract that a body of today uses. */
export const BODY_SCHEMA_LEVEL = 1;

/** A claim further above the head than this holds its workload. */
export const CLAIM_LIMIT = 2 ** 20;

/** Highest session number: numbers stay exact. */
export const SESSION_LIMIT = 2 ** 52;

/**
 * Digests that are remembered as refused for one workload: twice what an agent remembers, so that a
 * Hello from before the last refusals does not displace them.
 */
export const PARKED_KEPT = 8;

/** Workloads of one STATUS page. */
export const PAGE_SIZE = 256;

/** Longest detail that STATUS shows, in characters. */
export const DETAIL_LIMIT = 256;

/** Most bytes of facts that are kept of one agent. */
export const FACTS_LIMIT = 512;

/** How long an agent that has departed stays listed. */
export const DEPARTED_MS = 24 * 3600 * 1000;
