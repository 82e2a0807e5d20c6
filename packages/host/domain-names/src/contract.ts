/** What the agent needs from the part that learns addresses from DNS answers. */

/** What one policy table needs. */
export interface NameDemand {
  /** The patterns for which the table has sets. */
  readonly patterns: readonly string[];
  /** The patterns for which it has no room. They match nothing. */
  readonly omitted?: readonly string[];
  /** The addresses of the guests whose policies have domains. The host is always a client. */
  readonly clients: readonly string[];
  /** The addresses of the other guests. They are clients only while names are observed. */
  readonly otherGuests: readonly string[];
}

/** A wildcard's name whose address has been called. */
export interface UsedName {
  readonly name: string;
  readonly address: string;
  /** The resolver that gave the answer. */
  readonly resolver?: string | undefined;
}

/** Passes the names in use on to the next learner. */
export interface UsedNameStore {
  load(): readonly UsedName[];
  save(names: readonly UsedName[]): Promise<void>;
}

export interface NameLearnerOptions {
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[] | undefined;
  /** The trusted resolvers, as clients dial them. */
  readonly resolvers: readonly string[];
  /** How long an address stays after its TTL. */
  readonly graceMs: number;
  /** Learn names even if no rule has a domain. */
  readonly observe: boolean;
  readonly usedNames?: UsedNameStore | undefined;
  readonly log?: (level: "info" | "warn", message: string) => void;
}

/** An address that a trusted resolver gave for a name. */
export interface LearnedAddress {
  /** The pattern, if the address was adopted from the kernel. */
  readonly name: string;
  readonly address: string;
  readonly expiresInMs: number;
  /** The installed patterns that match the name. */
  readonly patterns: readonly string[];
  readonly isAdopted: boolean;
}

/** `records` is a current number. The others are totals. */
export interface NameCounts {
  readonly records: number;
  readonly answers: number;
  readonly unsolicited: number;
  readonly malformed: number;
  readonly evictions: number;
}

/**
 * Fills the name sets of all policy tables. It is idle, with no thread and no table, until a table
 * has patterns or names are observed. No method rejects or waits for long: see `problem`.
 */
export interface NameLearner {
  /** Call before a load. Learns for `demand`, and still for the table's former one. */
  prepare(table: string, demand: NameDemand): Promise<void>;
  /** Returns nft elements for the sets of each pattern: `ADDRESS`, or `ADDRESS timeout 60s` if adopted. */
  addressesOf(patterns: readonly string[]): Promise<ReadonlyMap<string, readonly string[]>>;
  /** Call after a load, with the demand in force. Brings the sets of `created` patterns up to date. */
  commit(table: string, demand: NameDemand, created: readonly string[]): Promise<void>;
  /** Removes from the sets those of the listed addresses, by pattern, that no valid answer has given. */
  removeUnknown(table: string, listed: ReadonlyMap<string, readonly string[]>): Promise<void>;
  /** Returns up to four names for each address that has any. */
  namesOf(addresses: readonly string[]): Promise<ReadonlyMap<string, readonly string[]>>;
  list(): Promise<readonly LearnedAddress[]>;
  counts(): Promise<NameCounts>;
  setResolvers(resolvers: readonly string[]): Promise<void>;
  /** True while names are observed or a table has patterns. */
  readonly isActive: boolean;
  /** Why nothing is learned although it should be. */
  readonly problem: string | undefined;
  /** The patterns that the tables in force have omitted. */
  readonly omitted?: readonly string[];
  /** Calls `changed` when `isActive`, `problem` or `omitted` changes. Returns a function that stops this. */
  watch(changed: () => void): () => void;
  /** Releases all held answers and leaves the DNS path. The name sets keep their addresses. */
  close(): Promise<void>;
}
