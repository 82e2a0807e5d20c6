/**
 * `.ci/run growth` measures what a deleted workload leaves behind for good. It measures the heap and
 * the store before, between and after two periods of rollouts, each time once every retention period
 * has passed.
 */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { CODE, WEAK_TABLES } from "../../support/heap/retainers.ts";
import { ChurningFleet } from "./churning-fleet.ts";
import { readFootprint, saveFootprint } from "./footprint.ts";

/** Enough to fill the short lists of recent removals before the first measurement. */
const WARM_UP_ROLLOUTS = 7;
/** Longer than any retention period that follows the calendar. AUDIT has the longest, a year. */
const AGE_MS = 400 * 86_400_000;

/**
 * Bytes per deleted workload that count as noise. A set that keeps every id takes 40 for the id alone, and
 * that is all that shows if its table grows in only one of the two periods.
 */
const NOISE_BYTES = 36;

/** The places that may grow, and why. This run is too short to reach the fixed limits. */
const EXEMPT: ReadonlyMap<string, string> = new Map([
  ["ChangeLog.#changes", "keeps a limited number of the registrar's changes"],
  ["Interner.#values", "is cleared when it is full"],
  ["stream HISTORY", "ages only in recorded time, and so not when this run skips the calendar"],
  [WEAK_TABLES, "follows keys that are held, and counted, elsewhere"],
  [CODE, "follows V8's optimizer"],
]);

/** The simulated server's memory. Its streams are measured by their messages instead. */
const SIMULATOR = /^(SimStream|SimReader|EventQueue)\./;

/** Leaks one id for each deleted workload, to show that the measurement would notice. */
class Control {
  static readonly PLACE = "Control.#ids";
  readonly #ids = new Set<string>();

  leak(count: number): void {
    while (this.#ids.size < count) this.#ids.add(`payments_checkout-${this.#ids.size}`);
  }
}

async function churnAndAge(fleet: ChurningFleet, rollouts: number): Promise<void> {
  for (let rollout = 0; rollout < rollouts; rollout += 1) await fleet.rollOut();
  // Both measurements meet the services' timers in the same phase, so hash tables have the same size.
  await fleet.run(60_000 - (fleet.bus.nowMs % 60_000));
  // A log is trimmed only below the older of its two checkpoints, and its bodies expire after that.
  for (let round = 0; round < 3; round += 1) {
    fleet.bus.skipCalendar(AGE_MS);
    // The services read the registry again after such a jump. Every sweep runs once before the next
    // rollout, so the size of their tables does not depend on when their timers started.
    await fleet.run(65_000);
    await fleet.rollOut();
    await fleet.run(85_000);
  }
}

/**
 * Returns each place's growth in bytes per deleted workload, largest first. That is the smaller of its
 * growths in two periods. A leak shows in both. A table or cache whose size follows the timing of the
 * last messages can step up in one.
 */
async function measureGrowth(rollouts: number): Promise<ReadonlyMap<string, number>> {
  using directory = mkdtempDisposableSync(join(tmpdir(), "ringwall-growth-"));
  await using fleet = new ChurningFleet(directory.path);
  await fleet.start();
  const saved: { readonly path: string; readonly deleted: number }[] = [];
  for (const count of [WARM_UP_ROLLOUTS, rollouts, rollouts]) {
    await churnAndAge(fleet, count);
    control.leak(fleet.deleted);
    const path = join(directory.path, `footprint-${saved.length}`);
    saveFootprint(fleet.bus, path);
    saved.push({ path, deleted: fleet.deleted });
  }
  const footprints = saved.map(({ path, deleted }) => ({ bytes: readFootprint(path), deleted }));
  const places = new Set(footprints.flatMap(({ bytes }) => [...bytes.keys()]));
  const growthOf = (place: string) =>
    footprints.flatMap((before, index) => {
      const after = footprints[index + 1];
      if (after === undefined) return [];
      const bytes = (after.bytes.get(place) ?? 0) - (before.bytes.get(place) ?? 0);
      return [bytes / (after.deleted - before.deleted)];
    });
  const growth = [...places].map((place) => [place, Math.min(...growthOf(place))] as const);
  return new Map(growth.sort(([, a], [, b]) => b - a));
}

const control = new Control();
const { values } = parseArgs({ options: { rollouts: { type: "string", default: "9" } } });
const growth = await measureGrowth(Number(values.rollouts));
if ((growth.get(Control.PLACE) ?? 0) <= NOISE_BYTES) {
  throw new Error("the measurement missed a deliberate leak");
}
const counted: (readonly [place: string, bytes: number])[] = [];
for (const [place, bytes] of growth) {
  if (place === Control.PLACE || SIMULATOR.test(place) || bytes <= 0) continue;
  if (!EXEMPT.has(place)) counted.push([place, bytes]);
  const note = EXEMPT.has(place) ? `, not counted: it ${EXEMPT.get(place)}` : "";
  if (bytes >= 2) process.stdout.write(`${bytes.toFixed(0).padStart(6)} ${place}${note}\n`);
}
// Only places that grow are added up, so one that shrinks cannot hide them.
const total = counted.reduce((sum, [, bytes]) => sum + bytes, 0);
const verdict = `${total.toFixed(0)} bytes per deleted workload; the limit is ${NOISE_BYTES}`;
const largest = counted.slice(0, 3).map(([place, bytes]) => `${bytes.toFixed(0)} in ${place}`);
process.stdout.write(
  total <= NOISE_BYTES ? `${verdict}\n` : `FAILED ${verdict}: ${largest.join(", ")}\n`,
);
process.exitCode = total <= NOISE_BYTES ? 0 : 1;
