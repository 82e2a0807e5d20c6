import { OperatorError } from "@ringwall/basics";
import { idOf, shortHex } from "@ringwall/client";
import type { ChangeQueries } from "../../shared/changes.ts";
import { changesAnswer, commitsAnswer, eventsAnswer } from "../answers/changes.ts";
import { commitAnswer, effectAnswer } from "../answers/commit.ts";
import { RolloutReader } from "../answers/rollout.ts";
import { createStamps, type QueryHandlers, type Sources } from "./sources.ts";

/** No watch covers the rollouts of older commits or the audit log, so they are polled. */
const ROLLOUT_POLL_MS = 4_000;
const LIST_POLL_MS = 15_000;

/** The queries of the Changes screen. */
export function changeHandlers(sources: Sources): QueryHandlers<keyof ChangeQueries> {
  const { operator, live, fleetView } = sources;
  const { unlessLost } = createStamps(sources);
  const rollouts = new RolloutReader(operator);
  /** Remembered, because NATS logs every denial. */
  let auditDenial: OperatorError | undefined;
  const every = (periodMs: number): number => Math.floor(Date.now() / periodMs);
  const ofGeneration = (): string => `${live.head?.inputs?.generation}`;
  const ofHead = (): string => {
    const { value, problem } = live.configuration;
    const id = live.head && shortHex(idOf(live.head));
    return `${ofGeneration()} ${id} ${value?.tree.waiting !== undefined} ${problem?.message}`;
  };
  const ofRollout = (): string | undefined =>
    unlessLost(`${ofHead()} ${live.convergence.stamp} ${every(ROLLOUT_POLL_MS)}`);
  return {
    commits: {
      stamp: () => unlessLost(ofHead()),
      answer: ({ most }) => commitsAnswer(operator, most),
    },
    changes: {
      stamp: ({ since, until, workload }) => {
        const ofFleet = workload && `${fleetView.isRuled} ${live.workloads.problem?.message}`;
        const ofTime = (since || until || workload) && every(LIST_POLL_MS);
        return unlessLost(`${ofHead()} ${ofFleet} ${ofTime}`);
      },
      answer: (ask) => changesAnswer(operator, fleetView, ask),
    },
    events: {
      stamp: () => unlessLost(`${every(LIST_POLL_MS)}`),
      answer: async (ask) => {
        if (auditDenial !== undefined) throw auditDenial;
        try {
          return await eventsAnswer(operator, ask);
        } catch (error) {
          if (error instanceof OperatorError && error.code === "denied") auditDenial = error;
          throw error;
        }
      },
    },
    reached: {
      stamp: ofRollout,
      answer: async ({ sequence }) => (await rollouts.read(sequence, ofHead())).reached,
    },
    rollout: { stamp: ofRollout, answer: ({ sequence }) => rollouts.read(sequence, ofHead()) },
    commit: {
      stamp: () => unlessLost(ofHead()),
      answer: ({ name }) => commitAnswer(operator, name),
    },
    effect: {
      stamp: () => unlessLost(ofGeneration()),
      answer: (ask) => effectAnswer(operator, ask),
    },
  };
}
