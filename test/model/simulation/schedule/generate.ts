import type { StreamName } from "@ringwall/streams";
import type { Faults } from "@ringwall/testkit";
import {
  FIRST_CLOCK_SEED,
  mayCauseHold,
  someClockStep,
  someHiddenRollback,
} from "./clock-steps.ts";
import { FIRST_DEADLINE_SEED, someDeadline, withRightServiceClocks } from "./deadlines.ts";
import { type Dice, dice } from "./dice.ts";
import { badFile, someDeclaration, someFile, someInventory, WORKLOADS } from "./estate.ts";
import { FIRST_GUEST_SEED, someGuestChange } from "./guests.ts";
import { FIRST_MARKER_SEED, MARKER_OUTAGE_MS } from "./markers.ts";
import type { Action, Move, Setting } from "./move.ts";
import { FIRST_ORDERED_SEED, someOrderedRuleset, someVisitor } from "./ordered-rules.ts";
import { FIRST_RETURN_SEED, someReturn } from "./returns.ts";
import { FIRST_SNAPSHOT_SEED, someSnapshotRestart } from "./snapshots.ts";

type WeightedKind = Exclude<
  Action["kind"],
  "visit" | "guest" | "miss-removal" | "clock" | "snapshot" | "timed"
>;

const SERVICES = ["registrar", "renderer", "keeper", "gateway"] as const;

/** Groups of streams that a fault wipes or rolls back together. */
const LOSSES: readonly (readonly StreamName[])[] = [
  ["VERSIONS"],
  ["RENDERED"],
  ["CONTENT"],
  ["CHECKPOINTS"],
  ["VERSIONS", "CHECKPOINTS"],
  ["RENDERED", "CONTENT"],
  ["REGISTRY"],
  ["CONFIG"],
  ["CONFIG", "BLOBS"],
  ["OWNERS", "STATUS"],
  [
    "CONFIG",
    "BLOBS",
    "REGISTRY",
    "RENDERED",
    "CONTENT",
    "VERSIONS",
    "CHECKPOINTS",
    "OWNERS",
    "STATUS",
  ],
];

/** Groups of streams that run out of space: all on a full disk, or one that hits its own limit. */
const FULL_STREAMS: readonly (readonly StreamName[])[] = [
  ["CONFIG", "BLOBS", "REGISTRY", "RENDERED", "CONTENT", "VERSIONS", "CHECKPOINTS"],
  ["CONFIG"],
  ["REGISTRY"],
  ["RENDERED"],
  ["CONTENT"],
  ["VERSIONS"],
  ["CHECKPOINTS"],
  ["STATUS"],
];

/** Partial trees, as applied by an operator who has only some of the files. */
const HALF_TREES: readonly (readonly string[])[] = [
  ["service", "address-group", "ruleset"],
  ["service", "address-group", "inventory"],
  ["service", "address-group"],
];

/** Subjects that may be denied to a service. */
const DENIALS: readonly string[] = [
  "rw.version.*",
  "rw.rendered.*",
  "rw.content.>",
  "rw.checkpoint.>",
  "$KV.rw-REGISTRY.>",
  "$KV.rw-OWNERS.>",
  "$KV.rw-STATUS.>",
  "rw.agent.*.*.down",
  "rw.gateway.session",
  "rw.internal.>",
  "rw.api.workload.>",
];

/**
 * Action kinds and their weights. Each seed uses all operations and a random subset of `FAULTS`.
 */
const OPERATIONS: readonly [WeightedKind, number][] = [
  ["commit", 22],
  ["commit-bad", 1],
  ["declare", 12],
  ["deregister", 3],
  ["inventory", 8],
];
const FAULTS: readonly [WeightedKind, number][] = [
  ["crash", 8],
  ["noise", 5],
  ["freeze", 3],
  ["cut", 4],
  ["agent-away", 2],
  ["replace", 2],
  ["server", 1],
  ["backup", 1],
  ["restore", 1],
  ["wipe", 1],
  ["undo-loss", 1],
  ["accept", 1],
  ["skew", 1],
  ["deny", 2],
  ["slow", 3],
  ["refuse", 4],
  ["disk", 2],
  ["reboot", 2],
  ["old-image", 1],
  ["tamper", 3],
];

/**
 * Further action kinds. They use a separate random generator and replace only some moves, so that
 * regression seeds keep most of their schedule.
 */
const LATER: readonly [WeightedKind, number][] = [
  ["kernel", 6],
  ["lonely-boot", 3],
  ["disk", 3],
  ["full", 3],
  ["rollback", 4],
  ["start-over", 1],
  ["declare", 6],
];
const LATER_SHARE = 0.12;

/**
 * Faults that only a NATS cluster has. They use a separate random generator, so they do not affect
 * single-server schedules.
 */
const CLUSTER: readonly [WeightedKind, number][] = [
  ["lag", 1],
  ["leaderless", 1],
];
const CLUSTER_SHARE = 0.04;

/** Share of the moves that a seed with ordered rules spends on them, on expiry and on revocation. */
const ORDERED_SHARE = 0.2;

/** Share of the moves that a seed with guests spends on them. */
const GUEST_SHARE = 0.3;

/** Share of the moves that a seed with expiring markers spends on long outages. */
const MARKER_SHARE = 0.02;

/** Share of the moves that start an episode in which forgotten workloads return. */
const RETURN_SHARE = 0.1;

/** Share of the moves that start an episode with a restart from a snapshot. */
const SNAPSHOT_SHARE = 0.3;

/** Share of the moves that a seed with clock steps spends on them. */
const CLOCK_SHARE = 0.08;

/** Share of the moves that start an episode with rules that expire. */
const DEADLINE_SHARE = 0.12;

/** Longer than a lease lasts with short intervals. */
const EXPIRY_MS = 50_000;

/**
 * Generates a seed's settings and schedule deterministically. Fewer steps yield a prefix of the
 * same schedule.
 */
export function generate(seed: number, steps: number, singleServer: boolean): Setting {
  const setting = dice(seed, "setting");
  const instances = setting.pick([1, 2, 2, 2, 3]);
  const hurried = setting.pick([true, false]);
  const weights = [
    ...OPERATIONS,
    ...FAULTS.filter(() => setting.random() < 0.6),
    ["nothing", 6] as const,
  ];
  const chance = dice(seed, "moves");
  const later = dice(seed, "later");
  const laterWeights = LATER.filter(() => later.random() < 0.7);
  const cluster = dice(seed, "cluster");
  const ordered = dice(seed, "ordered");
  const guests = dice(seed, "guests");
  const markers = dice(seed, "markers");
  const returns = dice(seed, "returns");
  const clocks = dice(seed, "clocks");
  const snapshots = dice(seed, "snapshots");
  const deadlines = dice(seed, "deadlines");
  const hasDeadlines = seed >= FIRST_DEADLINE_SEED;
  const hasClockSteps = seed >= FIRST_CLOCK_SEED;
  const hasSnapshotRestarts = !hasClockSteps && seed >= FIRST_SNAPSHOT_SEED;
  const hasGuests = seed >= FIRST_GUEST_SEED;
  const moves: Move[] = [];
  for (let step = 0; moves.length < steps; step += 1) {
    const action = someAction(weights, instances, chance);
    const isLater = later.random() < LATER_SHARE && laterWeights.length > 0;
    const anywhere = isLater ? someAction(laterWeights, instances, later) : action;
    const isCluster = !singleServer && cluster.random() < CLUSTER_SHARE;
    const isOrdered = seed >= FIRST_ORDERED_SEED && ordered.random() < ORDERED_SHARE;
    const usual = isCluster ? someAction(CLUSTER, instances, cluster) : anywhere;
    const move = { action: usual, thenMs: someGap(chance) };
    // Accepting the state would also end a hold that a clock step has caused.
    const isSpared = seed % 2 === 0 && (mayCauseHold(usual) || usual.kind === "accept");
    if (hasDeadlines && deadlines.random() < DEADLINE_SHARE) {
      const streams = deadlines.pick(LOSSES.filter((group) => group.includes("CONFIG")));
      moves.push(...someDeadline(step, streams, deadlines));
    } else if (hasClockSteps && (clocks.random() < CLOCK_SHARE || isSpared)) {
      const isRollback = seed % 2 === 1 && clocks.random() < 0.25;
      const everything = [...new Set(LOSSES.flat())];
      moves.push(...(isRollback ? someHiddenRollback(everything, clocks) : someClockStep(clocks)));
    } else if (hasSnapshotRestarts && snapshots.random() < SNAPSHOT_SHARE) {
      const actors = SERVICES.flatMap((service) =>
        Array.from({ length: instances }, (_, index) => `${service}-${index + 1}`),
      );
      const streams = snapshots.pick(LOSSES.filter((group) => group.includes("REGISTRY")));
      moves.push(...someSnapshotRestart(step, actors, streams, snapshots));
    } else if (!hasClockSteps && seed >= FIRST_RETURN_SEED && returns.random() < RETURN_SHARE) {
      const streams = returns.pick(LOSSES.filter((group) => group.includes("VERSIONS")));
      moves.push(...someReturn(step, instances, streams, returns));
    } else if (!hasClockSteps && seed >= FIRST_MARKER_SEED && markers.random() < MARKER_SHARE) {
      const service = `${markers.pick(SERVICES)}-${1 + markers.below(instances)}`;
      const declaration = someVisitor(`visitor-${step}`, markers.pick);
      moves.push({
        action: { kind: "miss-removal", service, declaration },
        thenMs: MARKER_OUTAGE_MS,
      });
    } else if (hasGuests && guests.random() < GUEST_SHARE) {
      moves.push({ ...move, action: { kind: "guest", change: someGuestChange(step, guests) } });
    } else {
      moves.push(isOrdered ? { ...move, ...orderedMove(step, hurried, ordered) } : move);
    }
  }
  const hasSnapshots = hurried || hasSnapshotRestarts;
  return {
    instances,
    hurried,
    hasGuests,
    hasClockSteps,
    hasSnapshots,
    moves: moves
      .slice(0, steps)
      .map((move) => (hasDeadlines ? withRightServiceClocks(move) : move)),
  };
}

function orderedMove(step: number, hurried: boolean, { pick, below }: Dice): Partial<Move> {
  const roll = below(20);
  // Wait for the expiry: if several leases lapse together, the mass-expiry guard keeps them all.
  if (roll === 0 && hurried) {
    const workload = pick(WORKLOADS);
    return { action: { kind: "agent-away", workload, forMs: EXPIRY_MS }, thenMs: EXPIRY_MS };
  }
  if (roll <= 2) {
    const declaration = someVisitor(`visitor-${step}`, pick);
    return { action: { kind: "visit", declaration, forMs: below(5000) } };
  }
  return { action: { kind: "commit", operator: below(2), files: [someOrderedRuleset(pick)] } };
}

function someGap(chance: Dice): number {
  switch (chance.pick(["none", "short", "short", "short", "middle", "long"])) {
    case "none":
      return 0;
    case "short":
      return chance.random() * 20;
    case "middle":
      return chance.random() * 300;
    default:
      return chance.random() < 0.2 ? chance.random() * 8000 : chance.random() * 1000;
  }
}

function someAction(
  weights: readonly (readonly [WeightedKind, number])[],
  instances: number,
  chance: Dice,
): Action {
  const total = weights.reduce((sum, [, weight]) => sum + weight, 0);
  let at = chance.random() * total;
  for (const [kind, weight] of weights) {
    at -= weight;
    if (at < 0) return action(kind, instances, chance);
  }
  return { kind: "nothing" };
}

function action(kind: WeightedKind, instances: number, chance: Dice): Action {
  const { pick, below, random } = chance;
  const workload = pick(WORKLOADS);
  const service = () => `${pick(SERVICES)}-${1 + below(instances)}`;
  const anyone = () => (random() < 0.3 ? `agent-${workload}` : service());
  const upTo = (ms: number) => Math.ceil(random() * ms);
  switch (kind) {
    case "commit": {
      const files = Array.from({ length: pick([1, 1, 1, 2, 3]) }, () => someFile(pick));
      const unlike = new Map(files.map((file) => [`${file.layer} ${file.path}`, file]));
      return { kind, operator: below(2), files: [...unlike.values()] };
    }
    case "commit-bad":
      return { kind, operator: below(2), file: badFile(pick) };
    case "declare":
      return { kind, declaration: someDeclaration(workload, pick) };
    case "rollback":
      return { kind, operator: below(2), changes: 1 + below(5) };
    case "start-over":
      return { kind, parts: pick(HALF_TREES) };
    case "deregister":
      return { kind, workload };
    case "inventory":
      return { kind, workload, inventory: someInventory(workload, pick) };
    case "agent-away":
      return { kind, workload, forMs: upTo(pick([500, 5000, 40_000])) };
    case "replace":
      return { kind, actor: service(), downMs: upTo(4000) };
    case "crash":
      return {
        kind,
        actor: anyone(),
        afterMessages: below(pick([3, 30, 300])),
        downMs: upTo(pick([50, 2000, 9000])),
      };
    case "freeze":
      return { kind, actor: anyone(), forMs: upTo(pick([200, 5000, 12_000])) };
    case "cut":
      return { kind, actor: anyone(), forMs: upTo(pick([100, 3000, 9000])) };
    case "noise":
      return { kind, faults: someNoise(chance), forMs: upTo(pick([100, 2000, 6000])) };
    case "server":
      return { kind, downMs: upTo(pick([50, 3000])) };
    case "restore":
    case "wipe":
      return { kind, streams: pick(LOSSES), downMs: upTo(pick([50, 2000])) };
    case "skew":
      return {
        kind,
        actor: anyone(),
        byMs: Math.round((random() - 0.5) * pick([2000, 7_200_000])),
      };
    case "deny":
      return { kind, actor: service(), filter: pick(DENIALS), forMs: upTo(4000) };
    case "slow":
      return { kind, workload, callMs: pick([0, 1, 50, 700, 4000]) };
    case "disk":
      return {
        kind,
        workload,
        trouble: pick(["full", "read-only"]),
        forMs: upTo(pick([5000, 5000, 60_000])),
      };
    case "kernel":
      return {
        kind,
        workload,
        trouble: pick(["no memory", "no nft"]),
        forMs: upTo(pick([200, 4000, 12_000])),
      };
    case "lonely-boot": {
      const trouble = pick(["no memory", "no nft"] as const);
      return { kind, workload, trouble, troubleMs: upTo(4000), aloneMs: upTo(60_000) };
    }
    case "full":
      return { kind, streams: pick(FULL_STREAMS), forMs: upTo(pick([2000, 10_000])) };
    case "leaderless":
      return { kind, streams: pick(LOSSES), forMs: upTo(pick([500, 4000, 12_000])) };
    case "lag":
      return { kind, lag: random() / 2, lagMs: pick([50, 1000, 5000]), forMs: upTo(6000) };
    case "reboot":
      return { kind, workload, downMs: upTo(3000) };
    case "refuse":
    case "old-image":
      return { kind, workload };
    case "tamper":
      return { kind, workload, how: pick(["garble", "misdeliver"]), forMs: upTo(6000) };
    case "backup":
    case "undo-loss":
    case "accept":
    case "nothing":
      return { kind };
  }
}

function someNoise({ pick, random }: Dice): Partial<Faults> {
  const some = (most: number) => (random() < 0.5 ? 0 : random() * most);
  return {
    lose: some(0.3),
    duplicate: some(0.3),
    reorder: some(0.5),
    delay: some(0.5),
    delayMs: pick([5, 100, 1500]),
    noResponders: some(0.2),
    loseAppend: some(0.1),
    loseAck: some(0.2),
    staleRead: some(0.3),
  };
}
