/** Default interval of agents' heartbeats and of pulses, the gateway's keepalives to agents. */
export const HEARTBEAT_MS = 10_000;

/** Longest interval of the heartbeats of a host that serves, so that routes soon avoid a dead one. */
export const SERVING_HEARTBEAT_MS = 3000;

/** Heartbeat intervals of silence after which an agent is considered offline. */
export const DEAD_INTERVALS = 3;

/** Interval at which the gateway measures its own delay. */
export const STALL_TICK_MS = 1000;

/**
 * Maximum number of unacknowledged pushes per agent. Further changes are coalesced into one push.
 */
export const WINDOW = 4;

/** Rate limit per agent. A healthy agent acknowledges each push and sends little else. */
export const MESSAGES_PER_SECOND = 200;

/**
 * Maximum number of sessions for unregistered workload ids. The limit is for the whole gateway,
 * because one host can have any number of keys.
 */
export const UNREGISTERED_LIMIT = 10_000;

/** Maximum payload of one push. A larger snapshot is sent in chunks of this size. */
export const MESSAGE_BYTES = 512 * 1024;

/** Added to a host's rate limit for each of its guests, whose reports it sends too. */
export const MESSAGES_PER_GUEST = 2;

/** Maximum number of heads, and of departed guests, in one push. Bounds its acknowledgement. */
export const GUESTS_PER_PUSH = 500;

/** A push takes no further guest once its new and changed sets have this many members: about 8 MiB. */
export const GUEST_PUSH_MEMBERS = 500_000;

/** Longest time for which a push waits for the bodies of other guests, once it has the whole change. */
export const BODY_GATHER_MS = 1000;

/** Longest time for which a push waits for the rest of a batch. */
export const MAX_GATHER_MS = 10_000;

/** Replaces `MAX_GATHER_MS` for a push that a starting guest waits for. */
export const MAX_STARTING_GATHER_MS = 1000;

/** Highest session number. Keeps session numbers exactly representable as JavaScript numbers. */
export const SESSION_LIMIT = 2 ** 52;

/**
 * Maximum number of refused digests remembered per workload. It is twice the agent's limit, so that
 * a stale Hello cannot evict the newest refusals.
 */
export const MAX_PARKED_DIGESTS = 8;

/** Maximum number of workloads on one STATUS page. */
export const PAGE_SIZE = 256;

/** Interval at which the rows of hosts are rewritten in STATUS. */
export const STATUS_REFRESH_MS = 10_000;

/** How long the marker of a deleted STATUS page is kept. */
export const PURGE_MARKER_TTL = "5m";

/** Maximum length of the `detail` text in STATUS, in characters. */
export const DETAIL_LIMIT = 256;

/** Maximum JSON length of the host facts stored per agent. */
export const FACTS_LIMIT = 4096;

/** How long an offline agent stays listed in STATUS. */
export const OFFLINE_RETENTION_MS = 24 * 3600 * 1000;

/** Maximum number of guests that are remembered from a host's list, beyond the number of its own. */
export const FOREIGN_GUESTS_PER_HOST = 1000;

/** Maximum number and total size of the reports about containers that are kept for one host. */
export const CONTAINER_REPORTS_PER_HOST = 1024;
export const CONTAINER_REPORT_BYTES = 2 * 1024 * 1024;

/** Maximum number of addresses that a container guest has given up, and that its heads still list. */
export const GIVEN_UP_PER_GUEST = 256;

/** Maximum number of gaps that are kept of those that a host reports for one guest. */
export const GAPS_PER_GUEST = 8;

/** Maximum number of entries that are kept of the source drops of one guest: one of each kind. */
export const DROPS_PER_GUEST = 8;

/** Approximate size of the gaps on one STATUS page or in one response, beyond which they are cut. */
export const GAP_BYTES = 192 * 1024;

/** Maximum quarantines that are kept from one Hello. */
export const QUARANTINES_LIMIT = 500;
