/** The bounds on memory and kernel sets. docs/reference/limits.md lists them for users. */

export const MAX_RESOLVERS = 16;
export const MAX_CNAME_STEPS = 16;
export const MAX_ADDRESSES_PER_PATTERN = 8192;
export const MAX_RECORDS = 65_536;
export const MAX_TCP_CONNECTIONS = 256;
export const MAX_ADDRESSES = 65_536;
export const MAX_ALIASES = 8192;
export const MAX_OPEN_QUESTIONS = 16_384;
/** Further answers pass unseen. */
export const MAX_QUEUED_PACKETS = 4096;
/** Further queries of one guest pass unseen. */
export const MAX_GUEST_QUERIES_PER_S = 5000;
/** The addresses of wildcards whose names are looked up again while they are called. */
export const MAX_WATCHED_ADDRESSES = 8192;
export const MAX_WAITING_LOOK_UPS = 16_384;
/** Further targets of an SRV answer open nothing. */
export const MAX_SRV_TARGETS = 64;
