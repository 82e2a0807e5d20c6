import type { StreamName } from "@ringwall/streams";

/**
 * How a stream is lost: wiped, restored from an older backup, or replaced by the stream of a
 * control plane that was created later or earlier.
 */
export type LossKind = "wiped" | "older" | "of a later one" | "of an earlier one";

/**
 * How a control plane responds to a loss. "held" means that no host receives a policy, a service
 * reports the reason, and restoring the good backup recovers it with no further operator action.
 */
export type LossOutcome = "goes on" | "held";

/** A test case: streams that are lost together, and the expected outcome. */
export interface Loss {
  readonly streams: readonly StreamName[];
  readonly how: LossKind;
  readonly outcome: LossOutcome;
}

const KINDS = ["wiped", "older", "of a later one", "of an earlier one"] as const;

/** Streams stored on disk. In-memory streams are not backed up. */
const STORED: readonly StreamName[] = [
  "CONFIG",
  "BLOBS",
  "REGISTRY",
  "RENDERED",
  "CONTENT",
  "VERSIONS",
  "CHECKPOINTS",
];

/**
 * Test cases: each stream alone, all stored streams at once, and RENDERED with one of its inputs.
 */
export const LOSSES: readonly Loss[] = [
  ...STORED.flatMap((stream) => KINDS.map((how) => loss([stream], how))),
  ...KINDS.map((how) => loss(STORED, how)),
  loss(["CONFIG", "RENDERED"], "older"),
  loss(["REGISTRY", "RENDERED"], "older"),
  loss(["OWNERS"], "wiped"),
  loss(["STATUS"], "wiped"),
];

/** A loss that concerns the policies of a followed Kubernetes cluster. */
export type ClusterLoss =
  | "RBAC revoked"
  | "index removed"
  | "index damaged"
  | "ruleset removed"
  | "REGISTRY older"
  | "REGISTRY wiped";

/**
 * What each of these losses does to the pods in scope. They never get a policy that lacks the
 * cluster's rulesets. "pods wait" means that they keep their version, and new ones get none, until
 * the registrar has read the cluster again. "held" also needs `accept-state`. The simulator has no
 * Kubernetes, so test/system/e2e/followed-cluster.test.ts checks these rows.
 */
export const CLUSTER_LOSSES: ReadonlyMap<ClusterLoss, "pods wait" | "held"> = new Map([
  ["RBAC revoked", "pods wait"],
  ["index removed", "pods wait"],
  ["index damaged", "pods wait"],
  ["ruleset removed", "pods wait"],
  ["REGISTRY older", "held"],
  ["REGISTRY wiped", "held"],
]);

function loss(streams: readonly StreamName[], how: LossKind): Loss {
  return { streams, how, outcome: outcomeOf(streams, how) };
}

function outcomeOf(streams: readonly StreamName[], how: LossKind): LossOutcome {
  if (streams.includes("CONFIG") || streams.includes("REGISTRY")) return "held";
  // Records of an earlier control plane are ignored, because its epochs are lower than ours.
  if (streams.includes("VERSIONS")) return how === "of a later one" ? "held" : "goes on";
  const isAnothers = how === "of a later one" || how === "of an earlier one";
  return isAnothers && (streams.includes("RENDERED") || streams.includes("CHECKPOINTS"))
    ? "held"
    : "goes on";
}

/** Formats a loss for output. */
export function lossName({ streams, how }: Loss): string {
  return `${streams.length === STORED.length ? "everything" : streams.join(" and ")} ${how}`;
}
