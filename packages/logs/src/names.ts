/** The default prefix. */
export const DEFAULT_PREFIX = "rw";

/** Number of partitions: a constant of the format. */
export const PARTITIONS = 64;

/** Their numbers. */
export const ALL_PARTITIONS: readonly number[] = [...new Array(PARTITIONS).keys()];

const PREFIX = /^[a-z][a-z0-9-]{0,15}$/;
const BUCKETS = new Set(["REGISTRY", "TOKENS", "OWNERS", "STATUS"]);

/** Every name on the bus. */
export type Names = ReturnType<typeof names>;

/**
 * Every name on the bus, made from one prefix (`[a-z][a-z0-9-]{0,15}`), so that several control
 * planes share one NATS. Streams and buckets are `<prefix>-NAME`, subjects begin `<prefix>.`. Throws
 * RangeError on a prefix that is out of grammar.
 */
export function names(prefix: string = DEFAULT_PREFIX) {
  if (!PREFIX.test(prefix)) {
    throw new RangeError(
      `prefix "${prefix}" is not allowed: 1 to 16 of [a-z0-9-], beginning with a letter`,
    );
  }
  const bucket = (logical: string) => `$KV.${prefix}-${logical}`;
  const request = (kind: string) => (operation: string, partition?: number) =>
    `${prefix}.${kind}.${operation}${partition === undefined ? "" : `.${partition}`}`;
  return {
    prefix,
    /** Logical name (`CONFIG`, `REGISTRY`, …) to the name of its stream; buckets are streams `KV_…`. */
    stream: (logical: string) => `${BUCKETS.has(logical) ? "KV_" : ""}${prefix}-${logical}`,
    configCommit: `${prefix}.config.commit`,
    blob: (sha256Hex: string, index: number) => `${prefix}.blob.${sha256Hex}.${index}`,
    /** Key of a workload in REGISTRY as the subject of its bucket's stream. */
    registryWorkload: (partition: number, workload: string) =>
      `${bucket("REGISTRY")}.w.${partition}.${workload}`,
    registryOwner: (partition: number) => `${bucket("REGISTRY")}.w.${partition}.OWNER`,
    /** Filter over the OWNER keys of all partitions. */
    registryOwners: `${bucket("REGISTRY")}.w.*.OWNER`,
    /** Filter over all keys of a partition: what the partition's fence counts. */
    registryPartition: (partition: number) => `${bucket("REGISTRY")}.w.${partition}.>`,
    registryAll: `${bucket("REGISTRY")}.>`,
    /** A join token by its public key. */
    token: (key: string) => `${bucket("TOKENS")}.${key}`,
    tokensAll: `${bucket("TOKENS")}.>`,
    rendered: (partition: number) => `${prefix}.rendered.${partition}`,
    /** Which partitions a commit did not change. */
    renderedUnchanged: `${prefix}.rendered.unchanged`,
    content: (digestHex: string, index: number) => `${prefix}.content.${digestHex}.${index}`,
    version: (partition: number) => `${prefix}.version.${partition}`,
    checkpoint: (kind: "config" | "version", partition: number, slot: "a" | "b", index: number) =>
      `${prefix}.checkpoint.${kind}.${partition}.${slot}.${index}`,
    audit: `${prefix}.audit`,
    /** A workload's day, counted from the Unix epoch. */
    flow: (partition: number, workload: string, day: number) =>
      `${prefix}.flow.${partition}.${workload}.${day}`,
    flows: `${prefix}.flow.*.*.*`,
    owner: (key: string) => `${bucket("OWNERS")}.${key}`,
    status: (gateway: string, page: number) => `${bucket("STATUS")}.${gateway}.${page}`,
    statusAll: `${bucket("STATUS")}.>`,
    /** `<prefix>.api.<noun>.<verb>[.<partition>]` */
    api: request("api"),
    internal: request("internal"),
    lease: `${prefix}.lease`,
    gatewaySession: `${prefix}.gateway.session`,
    /** `key` is the public key of the agent's credentials: NATS lets nobody else speak under it. */
    agent: (key: string, workload: string) => {
      const own = `${prefix}.agent.${key}.${workload}`;
      return {
        hello: `${own}.hello`,
        down: `${own}.down`,
        up: (gateway: string) => `${own}.up.${gateway}`,
      };
    },
    /** Where the holder of a join token asks and is answered. */
    enrol: (token: string) => ({
      ask: `${prefix}.enrol.${token}.ask`,
      answer: `${prefix}.enrol.${token}.answer`,
    }),
  } as const;
}
