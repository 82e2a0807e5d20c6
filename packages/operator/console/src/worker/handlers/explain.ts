import type { ExplainQueries } from "../../shared/explain.ts";
import {
  connectionAnswer,
  draftAnswer,
  namesAnswer,
  questionStamp,
  routeAnswer,
} from "../answers/explain.ts";
import {
  lastCommitAnswer,
  rulesetAnswer,
  rulesetSourceAnswer,
  rulesetsAnswer,
} from "../answers/rulesets.ts";
import { createStamps, type QueryHandlers, type Sources } from "./sources.ts";

/** The queries of the Explain and Rules screens. */
export function explainHandlers(sources: Sources): QueryHandlers<keyof ExplainQueries> {
  const { fleetView, live, operator } = sources;
  const { ofRules, ofHosts, unlessLost } = createStamps(sources);
  const ofCommits = () => `${live.configuration.stamp} ${fleetView.isRuled}`;
  return {
    connection: {
      stamp: (ask) => questionStamp(fleetView, ask),
      answer: (ask) => connectionAnswer(fleetView, ask),
    },
    draft: {
      stamp: (ask) => questionStamp(fleetView, ask),
      answer: (ask) => draftAnswer(fleetView, ask),
    },
    route: { stamp: ofHosts, answer: (ask) => routeAnswer(fleetView, ask) },
    names: { stamp: ofRules, answer: (ask) => namesAnswer(fleetView, ask) },
    rulesets: {
      stamp: () => fleetView.stamp,
      answer: ({ filter }) => rulesetsAnswer(fleetView, filter),
    },
    ruleset: { stamp: ofRules, answer: (ask) => rulesetAnswer(fleetView, ask) },
    rulesetSource: {
      stamp: () => unlessLost(ofCommits()),
      answer: ({ name }) => rulesetSourceAnswer(operator, fleetView, name),
    },
    lastCommit: {
      stamp: () => unlessLost(ofCommits()),
      answer: ({ name }) => lastCommitAnswer(operator, fleetView, name),
    },
  };
}
