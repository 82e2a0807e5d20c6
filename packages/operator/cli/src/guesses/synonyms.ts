/** Words that people guess, and that can mean only one thing. They work, but the CLI never shows them. */
import type { Argument, Command, Option } from "commander";
import { addHiddenNames, commandPath } from "../command-tree.ts";

type Synonyms = Readonly<Record<string, readonly string[]>>;

/** For each subcommand of `get`. */
export const GET_SYNONYMS: Synonyms = {
  workloads: ["workload", "hosts", "host"],
  endpoints: ["endpoint"],
  rulesets: ["ruleset", "rules"],
  "address-groups": ["address-group", "addressgroups", "addressgroup", "groups", "group"],
  "traffic-routes": ["traffic-route", "trafficroutes", "trafficroute", "routes", "route"],
  grants: ["grant"],
  inventory: ["inventories"],
  tests: ["test", "connection-tests"],
  "alert-sinks": ["alert-sink"],
};

/** For the values of a command's arguments and options. */
const VALUE_SYNONYMS: Readonly<Record<string, Synonyms>> = {
  mode: { enforced: ["enforce", "enforcing"], simulation: ["simulate", "simulated"] },
  apply: { core: ["base"], environment: ["overlay"] },
  delete: {
    ruleset: ["rulesets"],
    grant: ["grants"],
    service: ["services"],
    "address-group": ["address-groups", "addressgroup"],
    "traffic-route": ["traffic-routes", "trafficroute", "route"],
    "connection-tests": ["tests", "connectiontests"],
    "alert-sink": ["alert-sinks", "alertsink"],
  },
};

/** Makes a command accept its synonyms. Its action sees only the usual words. */
export function acceptSynonyms(command: Command): void {
  const path = commandPath(command);
  if (path === "get") {
    for (const [name, others] of Object.entries(GET_SYNONYMS))
      addHiddenNames(command, name, others);
  }
  const synonyms = VALUE_SYNONYMS[path];
  if (synonyms === undefined) return;
  for (const each of [...command.registeredArguments, ...command.options])
    acceptValues(each, synonyms);
}

function acceptValues(taker: Argument | Option, synonyms: Synonyms): void {
  const { argChoices, parseArg } = taker;
  if (argChoices === undefined || parseArg === undefined) return;
  taker.argParser<unknown>((text, earlier) => {
    const word = text.toLowerCase();
    const meant = argChoices.find((each) => each === word || synonyms[each]?.includes(word));
    return parseArg(meant ?? text, earlier);
  });
}
