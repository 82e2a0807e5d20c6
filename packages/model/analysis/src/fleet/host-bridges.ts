/** A guest on a private bridge can also call its host at the addresses of the host's bridges. */
import { type Decide, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, canPass } from "./verdict.ts";

/** Returns the verdict that `decide` gives, or the one with the bridges if only they are open. */
export function withHostBridges(question: Question, decide: Decide): ConnectionVerdict {
  const verdict = decide(question);
  const [guest] = question.fleet.find(question.from);
  const isToOwnHost = guest?.local !== undefined && guest.host === question.to;
  if (!isToOwnHost || question.destination !== undefined || canPass(verdict)) return verdict;
  const destination = { addresses: routesAt(question, "destination") };
  const atBridges = decide({ ...question, destination });
  return canPass(atBridges) ? atBridges : verdict;
}
