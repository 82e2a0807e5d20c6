/** The one list of checks. `plan` prints every refusal, and a command that writes stops at the first. */
import type { OperatorError } from "@ringwall/basics";
import { changeLimitError } from "@ringwall/client";
import { revertError } from "../git/reverted-commits.ts";
import { closed, essential, frozen, lockedOut, members, unenforced } from "./effect-checks.ts";
import type { ChangeFacts, Check, CheckOptions } from "./facts.ts";
import {
  declaredGrants,
  destructive,
  digest,
  drifted,
  emptied,
  hidden,
  hiddenRevocation,
  unchecked,
} from "./repo-checks.ts";
import { flows, roles, tests } from "./verdict-checks.ts";

/** A reason to refuse a change. */
export interface Refusal {
  readonly error: OperatorError;
  /** If false, a dry run goes on, and lists the refusal below its preview. */
  readonly stopsPreview: boolean;
}

const stops = (check: Check) => ({ check, stopsPreview: true });
const listed = (check: Check) => ({ check, stopsPreview: false });

/** The most serious first. Those up to the limits need neither the parsed tree nor the registry. */
const CHECKS: readonly { readonly check: Check; readonly stopsPreview: boolean }[] = [
  stops(({ foreign }) => foreign),
  listed(({ repo }) => repo?.handOvers.refusals),
  stops(({ reverts }, options) => reverts && revertError(reverts, options)),
  stops(digest),
  listed(declaredGrants),
  listed(unchecked),
  listed(emptied),
  listed(drifted),
  listed(hidden),
  listed(destructive),
  listed(hiddenRevocation),
  stops(({ change }) => change && changeLimitError(change)),
  listed(roles),
  stops(essential),
  listed(closed),
  listed(unenforced),
  listed(frozen),
  listed(members),
  listed(tests),
  listed(flows),
  listed(lockedOut),
];

/** Runs every check on what is known about a change. */
export function findRefusals(facts: ChangeFacts, options: CheckOptions): Refusal[] {
  return CHECKS.flatMap(({ check, stopsPreview }) =>
    [check(facts, options) ?? []].flat().map((error) => ({ error, stopsPreview })),
  );
}

/** Returns the refusal that ends a command, if there is one. */
export function firstRefusal(
  refusals: readonly Refusal[],
  isPreview = false,
): OperatorError | undefined {
  return refusals.find(({ stopsPreview }) => stopsPreview || !isPreview)?.error;
}
