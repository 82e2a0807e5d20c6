// Reads the command line of `.ci/run`. Plain JavaScript that runs on Node 20.

/**
 * @typedef {import("./suites.mjs").Suite} Suite
 * @typedef {object} Run
 * @property {"run"} kind
 * @property {Suite[]} suites
 * @property {"core" | "full"} tier
 * @property {boolean} resume Leave out what has passed on this commit.
 * @property {string[]} [ownArguments]
 */

const FLAGS = ["--full", "--except", "--resume", "--pending"];

/**
 * Returns the suites to run. Their commands have the tier's arguments, unless the user gave others.
 * @param {readonly Suite[]} all
 * @param {readonly string[]} argv
 * @returns {Run | { kind: "pending", suites: Suite[] } | { kind: "help" } | { kind: "error", message: string }}
 */
export function selectSuites(all, argv) {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const args = argv.slice(0, end);
  if (args.includes("--help") || args.includes("-h")) return { kind: "help" };
  const resume = args.includes("--resume");
  const isFull = resume || args.includes("--full") || args.includes("--pending");
  const tier = isFull ? "full" : "core";
  const names = args.filter((arg) => !FLAGS.includes(arg));
  const unknown = names.filter((name) => !all.some((s) => s.name === name));
  if (unknown.length > 0) return { kind: "error", message: `Unknown suite: ${unknown.join(", ")}` };
  const isInTier = ({ core, onlyByName }) => (isFull ? !onlyByName : core !== undefined);
  const suites =
    names.length === 0 || args.includes("--except")
      ? all.filter((suite) => isInTier(suite) && !names.includes(suite.name))
      : all.filter(({ name }) => names.includes(name));
  if (args.includes("--pending")) return { kind: "pending", suites };
  if (end < argv.length) {
    if (suites.length !== 1) return { kind: "error", message: "Name exactly one suite before --" };
    if (resume) return { kind: "error", message: "--resume takes no arguments after --" };
    return { kind: "run", suites, tier, resume, ownArguments: argv.slice(end + 1) };
  }
  const sized = (suite) => {
    const own = (isFull ? undefined : suite.core) ?? suite.arguments ?? "";
    return { ...suite, command: `${suite.command} ${own}`.trim() };
  };
  return { kind: "run", suites: suites.map(sized), tier, resume };
}
