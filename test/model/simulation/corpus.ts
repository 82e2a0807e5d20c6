import { FIRST_CLOCK_SEED } from "./schedule/clock-steps.ts";
import { FIRST_DEADLINE_SEED } from "./schedule/deadlines.ts";
import { FIRST_GUEST_SEED } from "./schedule/guests.ts";
import { FIRST_MARKER_SEED } from "./schedule/markers.ts";
import { FIRST_ORDERED_SEED } from "./schedule/ordered-rules.ts";
import { FIRST_RETURN_SEED } from "./schedule/returns.ts";
import { FIRST_SNAPSHOT_SEED } from "./schedule/snapshots.ts";
import { FIRST_WIDE_SEED } from "./schedule/wide-sets.ts";

/** One simulation of the corpus. */
export interface CorpusEntry {
  readonly seed: number;
  readonly steps: number;
  readonly partitions: number;
  /** If true, the schedule omits the faults that only a NATS cluster has. */
  readonly singleServer: boolean;
}

/** Regression seeds: each exposed a bug in the product or in the checker. */
const FOUND_FAULTS: readonly number[] = [
  1, 5, 16, 21, 24, 30, 43, 74, 83, 95, 104, 140, 153, 198, 216, 235, 242, 249, 332, 369, 900013,
];

/** Regression seeds that need a long schedule, with their step counts. */
const FOUND_LATE: readonly (readonly [seed: number, steps: number])[] = [
  [4, 500],
  [15, 500],
  [23, 300],
  [161, 500],
  [226, 500],
  [1008, 500],
  [1047, 500],
  [1071, 500],
  [950061, 500],
  [950_027, 500],
  [950_067, 500],
  [920_042, 500],
  [42, 500],
  [69, 500],
  [332, 500],
  [357, 500],
  [640, 500],
  [908, 500],
  [1329, 500],
  [1349, 500],
  [1399, 500],
  [1400, 500],
  [1731, 500],
  [2045, 500],
  [2119, 500],
  [2306, 500],
  [2440, 500],
  [2533, 500],
  [2633, 500],
  [2690, 500],
  [2758, 500],
  [2814, 500],
  [2963, 500],
  [3042, 500],
  [3339, 500],
  [3342, 500],
  [3346, 500],
  [3972, 500],
  [10256, 500],
  [10314, 500],
  [20274, 500],
  [20315, 500],
  [20375, 500],
  [20445, 500],
  [20735, 500],
  [21347, 500],
  [21403, 500],
  [210, 500],
  [496, 500],
  [16, 500],
  [18, 500],
  [200_015, 500],
  [200_038, 500],
  [200_044, 500],
  [300_028, 500],
  [300_261, 500],
  [400_108, 500],
  [400_347, 500],
  [400_467, 500],
  [400_678, 500],
  [500_224, 500],
  [95_007, 300],
  [910_018, 300],
  [960_002, 300],
  [960_018, 300],
  [7_001_568, 500],
  [9_001_921, 500],
  [9_001_959, 500],
  [9_001_976, 500],
  [10_001_813, 500],
  [12_250_079, 500],
  [12_250_277, 500],
  [14_001_770, 500],
  [16_001_115, 500],
  [41_000_109, 500],
];

/** Seeds with guests. Those after the first few are regression seeds. */
const WITH_GUESTS: readonly Omit<CorpusEntry, "partitions">[] = [
  ...Array.from({ length: 6 }, (_, index) => ({
    seed: FIRST_GUEST_SEED + 10 + index,
    steps: 200,
    singleServer: false,
  })),
  // A guest that was admitted again stayed without addresses.
  { seed: FIRST_GUEST_SEED + 5, steps: 300, singleServer: true },
  // A host kept a departed guest whose policy was from a lost commit.
  { seed: FIRST_GUEST_SEED + 44, steps: 200, singleServer: false },
  // A host kept a pod whose successor ran on a node that had not joined.
  { seed: FIRST_GUEST_SEED + 51, steps: 200, singleServer: false },
  // After a restore, a host kept a guest that had moved and whose policy was from a lost commit.
  { seed: FIRST_GUEST_SEED + 112, steps: 300, singleServer: false },
  // After a loss of the store, a running guest was withdrawn, admitted again and left enforcement.
  { seed: FIRST_GUEST_SEED + 1, steps: 500, singleServer: false },
];

/**
 * Returns the corpus in run order: regression seeds, seeds with 64 partitions, a range of
 * single-server seeds, a range of cluster seeds, a range with ordered rules, seeds with guests, a
 * range with expired removal markers, a range in which forgotten workloads return, a range with
 * restarts from snapshots, a range with clock steps, and seeds with wide sets.
 */
export function corpus(): readonly CorpusEntry[] {
  const onOneServer = [
    ...FOUND_FAULTS.map((seed) => ({ seed, steps: 200, partitions: 4 })),
    ...FOUND_LATE.map(([seed, steps]) => ({ seed, steps, partitions: 4 })),
    ...Array.from({ length: 4 }, (_, index) => ({ seed: 900 + index, steps: 60, partitions: 64 })),
    ...Array.from({ length: 60 }, (_, index) => ({
      seed: 1001 + index,
      steps: 200,
      partitions: 4,
    })),
  ];
  return [
    ...onOneServer.map((entry) => ({ ...entry, singleServer: true })),
    ...Array.from({ length: 6 }, (_, index) => ({
      seed: 2001 + index,
      steps: 200,
      partitions: 4,
      singleServer: false,
    })),
    ...Array.from({ length: 8 }, (_, index) => ({
      seed: FIRST_ORDERED_SEED + index,
      steps: 200,
      partitions: 4,
      singleServer: false,
    })),
    // A renderer stopped waiting for a lagging replica of REGISTRY.
    { seed: 12_261_243, steps: 500, partitions: 4, singleServer: false },
    // A workload that was removed while it waited for its flag got its enforced body.
    { seed: 24, steps: 300, partitions: 4, singleServer: false },
    // After a rollback of RENDERED, batches were trimmed before the version-keeper had read them.
    { seed: FIRST_WIDE_SEED + 22, steps: 200, partitions: 4, singleServer: false },
    ...WITH_GUESTS.map((entry) => ({ ...entry, partitions: 4 })),
    // A version-keeper was cut off while VERSIONS was trimmed, and then wrote from outdated heads.
    { seed: FIRST_MARKER_SEED + 1, steps: 300, partitions: 4, singleServer: true },
    ...Array.from({ length: 4 }, (_, index) => ({
      seed: FIRST_MARKER_SEED + index,
      steps: 150,
      partitions: 4,
      singleServer: false,
    })),
    ...Array.from({ length: 12 }, (_, index) => ({
      seed: FIRST_RETURN_SEED + 10 + index,
      steps: 150,
      partitions: 4,
      singleServer: false,
    })),
    ...Array.from({ length: 8 }, (_, index) => ({
      seed: FIRST_SNAPSHOT_SEED + index,
      steps: 150,
      partitions: 4,
      singleServer: false,
    })),
    ...Array.from({ length: 8 }, (_, index) => ({
      seed: FIRST_CLOCK_SEED + index,
      steps: 150,
      partitions: 4,
      singleServer: false,
    })),
    ...Array.from({ length: 8 }, (_, index) => ({
      seed: FIRST_DEADLINE_SEED + index,
      steps: 120,
      partitions: 4,
      singleServer: false,
    })),
    // In 6 and 21, a second gateway judged a guest by the sets of its outdated row.
    ...[0, 1, 2, 6, 21, 48].map((index) => ({
      seed: FIRST_WIDE_SEED + index,
      steps: 200,
      partitions: 4,
      singleServer: false,
    })),
  ];
}
