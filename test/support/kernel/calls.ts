/** Assertions on new connections. */
import type { Attempt, Peer } from "@ringwall/devenv";
import { expect } from "vitest";

/** How long an answer that must come is given. On a busy machine, it can take more than a second. */
export const ANSWER_MS = 20_000;
/** How long a call that must be dropped is given. */
const SILENCE_MS = 1000;

/** A connection, and the machine that opens it. */
export interface Call extends Attempt {
  readonly from: { readonly peer: Peer };
}

/** Makes the calls at once, and expects an answer to each. */
export function expectOpen(...calls: readonly Call[]): Promise<void> {
  return expectOutcome(calls, "open", ANSWER_MS);
}

/** Makes the calls at once, so that they share the wait, and expects each to be dropped. */
export function expectSilent(...calls: readonly Call[]): Promise<void> {
  return expectOutcome(calls, "silent", SILENCE_MS);
}

async function expectOutcome(
  calls: readonly Call[],
  outcome: string,
  waitMs: number,
): Promise<void> {
  const outcomes = calls.map(({ from, ...attempt }) => from.peer.try(attempt, waitMs));
  expect(await Promise.all(outcomes)).toEqual(calls.map(() => outcome));
}
