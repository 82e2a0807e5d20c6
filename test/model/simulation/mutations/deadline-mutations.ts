import { FIRST_DEADLINE_SEED } from "../schedule/deadlines.ts";
import type { Mutation } from "./mutation.ts";

const mutation = (name: string, description: string, ...patch: [string, string, string]) => {
  const [file, find, replace] = patch;
  return { name, description, firstSeed: FIRST_DEADLINE_SEED, patches: [{ file, find, replace }] };
};

/** Bugs that show only with rules that expire. */
export const DEADLINES: readonly Mutation[] = [
  mutation(
    "trust-the-wall-clock",
    "an agent ends allow rules by its wall clock alone",
    "agent/src/time/host-clock.ts",
    "latestMs: Math.max(wallMs, originMs)",
    "latestMs: wallMs",
  ),
  mutation(
    "deny-by-the-wall-clock",
    "a clock that jumps ahead lifts a deny rule",
    "host-table/src/deadlines/timers.ts",
    "[[clock], [timer]]",
    "[[clock]]",
  ),
  mutation(
    "render-ended-rules",
    "the renderer keeps a rule after the commit that ends it",
    "renderer/src/render-run.ts",
    "configurationAt(authored, unixMs)",
    "configurationAt(authored, 0 * unixMs)",
  ),
];
