// Reads the command line of `.ci/run`.

/**
 * @typedef {import("./suites.mjs").Suite} Suite
 * @typedef {import("./suites.mjs").Step} Step
 * @typedef {object} Run
 * @property {"run"} kind
 * @property {Step[]} steps
 * @property {"core" | "full"} tier
 * @property {boolean} resume Leave out what has passed on this commit.
 * @property {string[]} [ownArguments]
 */

const FLAGS = ["--full", "--except", "--resume", "--pending"];

/**
 * Returns the steps to run. Their commands have the tier's arguments, unless the user gave others.
 * @param {readonly Suite[]} suites
 * @param {readonly string[]} argv
 * @returns {Run | { kind: "pending", steps: Step[] } | { kind: "help" } | { kind: "error", message: string }}
 */
export function selectSteps(suites, argv) {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const args = argv.slice(0, end);
  if (args.includes("--help") || args.includes("-h")) return { kind: "help" };
  const resume = args.includes("--resume");
  const tier = resume || args.includes("--full") || args.includes("--pending") ? "full" : "core";
  const names = args.filter((arg) => !FLAGS.includes(arg));
  const unknown = names.filter((name) => findSteps(suites, name, tier).length === 0);
  if (unknown.length > 0)
    return { kind: "error", message: `Unknown suite or step: ${unknown.join(", ")}` };
  const named = names.flatMap((name) => findSteps(suites, name, tier));
  const steps =
    names.length === 0 || args.includes("--except")
      ? stepsOfTier(suites, tier).filter((step) => !named.includes(step))
      : suites.flatMap(({ steps }) => steps).filter((step) => named.includes(step));
  if (args.includes("--pending")) return { kind: "pending", steps };
  if (end < argv.length) {
    if (steps.length !== 1 || steps[0].name !== names[0])
      return { kind: "error", message: "Name exactly one step before --" };
    if (resume) return { kind: "error", message: "--resume takes no arguments after --" };
    return { kind: "run", steps, tier, resume, ownArguments: argv.slice(end + 1) };
  }
  return { kind: "run", steps: steps.map((step) => sizeForTier(step, tier)), tier, resume };
}

/**
 * Returns the steps that a tier runs if the user names none.
 * @param {readonly Suite[]} suites
 * @param {"core" | "full"} tier
 * @returns {Step[]}
 */
export function stepsOfTier(suites, tier) {
  return suites
    .flatMap(({ steps, onlyByName }) => (onlyByName ? [] : steps))
    .filter(({ core }) => tier === "full" || core !== undefined);
}

/**
 * A suite's name stands for its steps in the tier, or for all its steps if the tier has none of them.
 * @type {(suites: readonly Suite[], name: string, tier: "core" | "full") => Step[]}
 */
function findSteps(suites, name, tier) {
  const suite = suites.find((each) => each.name === name);
  if (suite === undefined)
    return suites.flatMap(({ steps }) => steps).filter((step) => step.name === name);
  const inTier = stepsOfTier([suite], tier);
  return inTier.length > 0 ? inTier : suite.steps;
}

/** @type {(step: Step, tier: "core" | "full") => Step} */
function sizeForTier(step, tier) {
  const isCore = tier === "core" && step.core !== undefined;
  const command = `${step.command} ${(isCore ? step.core : step.full) ?? ""}`.trim();
  return { ...step, command, servers: isCore ? [] : step.servers };
}
