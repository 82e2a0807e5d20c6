import type { Operator } from "@ringwall/client";
import type { CommitAnswer, Reached } from "../shared/changes.ts";
import type { QuestionName, Questions } from "../shared/questions.ts";
import { connectionAnswer, namesAnswer, routeAnswer } from "./answers/ask.ts";
import {
  type CommitFiles,
  commitFiles,
  commitsAnswer,
  commitWay,
  reachedAnswer,
} from "./answers/changes.ts";
import { linkAnswer } from "./answers/link.ts";
import { cellAnswer, matrixAnswer, matrixStamp } from "./answers/matrix.ts";
import { nowAnswer } from "./answers/now.ts";
import { seenAnswer } from "./answers/seen.ts";
import { workloadAnswer } from "./answers/workload.ts";
import { workloadsAnswer } from "./answers/workloads.ts";
import type { Link } from "./link.ts";
import type { LiveEstate } from "./live-estate.ts";
import type { Picture } from "./picture.ts";

/** The data sources for answering queries. */
export interface Sources {
  readonly operator: Operator;
  readonly live: LiveEstate;
  readonly picture: Picture;
  readonly link: Link;
}

type Answerers = {
  readonly [Name in QuestionName]: {
    stamp(ask: Questions[Name]["ask"]): string | undefined;
    answer(
      ask: Questions[Name]["ask"],
    ): Questions[Name]["answer"] | undefined | Promise<Questions[Name]["answer"] | undefined>;
  };
};

/** Refresh interval for observed flows, which hosts report only periodically. */
const SEEN_MS = 30_000;
/** Maximum number of cached rollout results. Only finished rollouts are cached. */
const KEPT_MOST = 500;

/** Defines each query: `answer` computes it, and `stamp` is its cache key. */
export function answerers({ operator, live, picture, link }: Sources): Answerers {
  const reached = new Map<number, Reached>();
  const files = new Map<number, CommitFiles>();
  const ofRules = () => `${picture.rulesStamp} ${picture.isOld}`;
  const ofHosts = () => `${ofRules()} ${picture.alwaysAccept.stamp}`;
  const ofHead = () =>
    `${live.head?.inputs?.configSequence} ${live.configuration.problem?.message}`;
  /** Coarser than single acknowledgements, because each refresh queries the control plane. */
  const ofWay = () => `${ofHead()} ${live.convergence.stamp}`;
  /** For queries that call services: keep the last answer while the connection is lost. */
  const unlessLost = (stamp: string) => (link.isLost ? undefined : stamp);
  return {
    link: { stamp: () => link.stamp(live), answer: () => linkAnswer(link, live, picture) },
    now: { stamp: () => `${picture.stamp} ${live.stamp}`, answer: () => nowAnswer(live, picture) },
    workloads: {
      stamp: () => picture.stamp,
      answer: (ask) => workloadsAnswer(live, picture, ask),
    },
    workload: {
      stamp: ({ id }) => {
        const status = live.states.value?.get(id);
        const { headVersion, ackedVersion, state, detail } = status ?? {};
        return unlessLost(
          `${ofHosts()} ${live.isReading} ${live.away} ${headVersion} ${ackedVersion} ${state} ${detail}`,
        );
      },
      answer: ({ id }) => workloadAnswer(operator, live, picture, id),
    },
    matrix: {
      stamp: (ask) => `${matrixStamp(picture, ask)} ${picture.alwaysAccept.stamp}`,
      answer: (ask) => matrixAnswer(picture, ask),
    },
    cell: {
      stamp: (ask) => `${matrixStamp(picture, ask)} ${picture.alwaysAccept.stamp}`,
      answer: (ask) => cellAnswer(picture, ask),
    },
    seen: {
      stamp: () => unlessLost(`${live.isReading} ${Math.floor(Date.now() / SEEN_MS)}`),
      answer: (ask) => seenAnswer(operator, picture, ask),
    },
    commits: {
      stamp: () => unlessLost(ofHead()),
      answer: ({ most }) => commitsAnswer(operator, most),
    },
    reached: {
      stamp: ({ sequence }) => (reached.has(sequence) ? "done" : unlessLost(ofWay())),
      answer: async ({ sequence }) => {
        const known = reached.get(sequence);
        if (known !== undefined) return known;
        const found = await reachedAnswer(operator, sequence);
        const isOver = found.state === "everywhere" || found.state === "nobody";
        if (isOver && reached.size < KEPT_MOST) reached.set(sequence, found);
        return found;
      },
    },
    commit: {
      stamp: () => unlessLost(ofWay()),
      answer: async ({ sequence }): Promise<CommitAnswer> => {
        const known = files.get(sequence) ?? (await commitFiles(operator, sequence));
        files.set(sequence, known);
        return { ...known, ...(await commitWay(operator, sequence)) };
      },
    },
    connection: {
      stamp: ({ to }) => `${ofHosts()} ${picture.statusOf(to)?.ackedVersion}`,
      answer: (ask) => connectionAnswer(picture, ask),
    },
    route: { stamp: ofRules, answer: (ask) => routeAnswer(picture, ask) },
    names: { stamp: ofRules, answer: (ask) => namesAnswer(picture, ask) },
  };
}
