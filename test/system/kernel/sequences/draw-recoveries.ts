/** Adds reboots, a backup and its restore to a sequence. */
import { derivedSeed, SeededRandom } from "@ringwall/testkit";
import { GUESTS, HOSTS } from "./network.ts";
import type { Document, Step } from "./step.ts";

/** The seeds from 1 to this one are short: they share the reboot and the two kinds of backup. */
export const SHORT_SEEDS = 3;

/** The steps between a backup and its restore, and those before the backup. */
interface Span {
  readonly before: readonly Step[];
  readonly between: readonly Step[];
}

const RESTORE: Step = { kind: "restore" };
const ACCEPT: Step = { kind: "accept" };

/** Each of the short seeds trades some steps for one of these. Other seeds have them all. */
export function addRecoveries(
  steps: readonly Step[],
  seed: number,
  drawDocuments: () => Document[],
): Step[] {
  const chance = new SeededRandom(derivedSeed(seed, "recoveries"));
  const backup: Step = { kind: "backup" };
  const pending: Step = { kind: "pending-backup", documents: drawDocuments() };
  const without = (...kinds: Step["kind"][]) => steps.filter(({ kind }) => !kinds.includes(kind));
  if (seed === 1) return without("restart").flatMap(rebootUnderQuarantine);
  if (seed === 2) return addRestore(without("drift", "tunnel"), chance, backup, losesQuarantine);
  if (seed === SHORT_SEEDS) return addRestore(without("readdress"), chance, pending, losesRelease);
  const isWanted = chance.pick([losesQuarantine, losesRelease, () => true]);
  const drawn = addRestore(steps, chance, chance.pick<Step>([backup, pending]), isWanted);
  const reboot = (at: number) => drawn.splice(at, 0, { kind: "reboot", name: chance.pick(HOSTS) });
  reboot(chance.pick([drawn.indexOf(ACCEPT), chance.between(1, drawn.length)]));
  reboot(chance.between(1, drawn.length));
  return drawn;
}

/** Follows a guest's quarantine with a reboot of the host on which that guest starts. */
function rebootUnderQuarantine(step: Step): Step[] {
  if (step.kind !== "quarantine" || !GUESTS.some((name) => name === step.name)) return [step];
  return [step, { kind: "reboot", name: step.name.endsWith("1") ? "hv1" : "hv2" }];
}

/** Inserts the backup and the restore at two positions, at wanted ones if there are any. */
function addRestore(
  steps: readonly Step[],
  chance: SeededRandom,
  backup: Step,
  isWanted: (span: Span) => boolean,
): Step[] {
  // Only one commit can await confirmation, and a restore would lose the rollback that a step waits for.
  const isOnTrial = (at: number) =>
    count(steps.slice(0, at), "trial") > count(steps.slice(0, at), "rollback");
  const positions = steps.map((_, index) => index + 1);
  const spans = positions
    .filter((from) => backup.kind === "backup" || !isOnTrial(from))
    .flatMap((from) =>
      positions
        .filter((to) => to >= from && !isOnTrial(to))
        .map((to): Span => ({ before: steps.slice(0, from), between: steps.slice(from, to) })),
    );
  const wanted = spans.filter(isWanted);
  const [first = { before: steps, between: [] }, ...others] = wanted.length > 0 ? wanted : spans;
  const { before, between } = chance.pick([first, ...others]);
  const after = steps.slice(before.length + between.length);
  return [...before, backup, ...between, RESTORE, ACCEPT, ...after];
}

/** True if a quarantine that the backup lacks is in force at the restore. */
function losesQuarantine({ between }: Span): boolean {
  return [...namesOf(between, "quarantine")].some((name) => !namesOf(between, "release").has(name));
}

/** True if a quarantine in the backup has been released before the restore. */
function losesRelease({ before, between }: Span): boolean {
  return [...namesOf(before, "quarantine")].some((name) => namesOf(between, "release").has(name));
}

function namesOf(steps: readonly Step[], kind: "quarantine" | "release"): Set<string> {
  return new Set(steps.flatMap((step) => (step.kind === kind ? step.name : [])));
}

function count(steps: readonly Step[], kind: Step["kind"]): number {
  return steps.filter((step) => step.kind === kind).length;
}
