import type { ClusterTranslation } from "@ringwall/kubernetes/policies";
import {
  hasDomainRules,
  type RulesetSpec,
  type StoredRuleset,
  storedRuleset,
} from "@ringwall/policy";
import type { Log } from "./model-feed.ts";
import { type PolicyState, policyIndex } from "./policy-store.ts";

/** These limits keep the index within one frame of a watch. */
const NAMESPACE_BYTES = 48 * 1024;
const PROBLEMS_LISTED = 50;
const PROBLEM_CHARACTERS = 300;

/** Encodes a cluster's translated policies for REGISTRY, and logs each new problem. */
export class PolicyEncoder {
  readonly #log: Log;
  readonly #encoded = new WeakMap<RulesetSpec, StoredRuleset>();
  #loggedProblems: ReadonlySet<string> = new Set();

  constructor(log: Log) {
    this.#log = log;
  }

  /** Returns the rulesets, and an index that lists only them and their problems. */
  encode({ rulesets: specs, policies, problems }: ClusterTranslation): PolicyState {
    const rulesets = specs.map((spec) => {
      const stored = this.#encoded.get(spec) ?? storedRuleset(spec);
      this.#encoded.set(spec, stored);
      return stored;
    });
    const shortened = problems.map(({ object, message }) => ({
      object,
      message: [...message].slice(0, PROBLEM_CHARACTERS).join(""),
    }));
    for (const { object, message } of shortened) {
      if (this.#loggedProblems.has(`${object} ${message}`)) continue;
      this.#log("warn", "a network policy was not translated exactly", {
        object,
        detail: message,
      });
    }
    this.#loggedProblems = new Set(shortened.map(({ object, message }) => `${object} ${message}`));
    const index = policyIndex({
      rulesets: rulesets.map(({ digest }) => digest),
      policies,
      problems: shortened.slice(0, PROBLEMS_LISTED),
      problemCount: problems.length,
      ...(specs.some(hasDomainRules) && { hasDomainRules: true }),
    });
    return { index, rulesets };
  }
}

/** Returns the namespaces that fit into the index, where each has two bytes of framing. */
export function listedNamespaces({ namespaces }: ClusterTranslation): string[] {
  let bytes = 0;
  return namespaces.filter(({ length }) => {
    bytes += length + 2;
    return bytes <= NAMESPACE_BYTES;
  });
}
