// Reads the command line of `.ci/run`. Plain JavaScript that runs on Node 20.

/**
 * @typedef {import("./suites.mjs").Suite} Suite
 * @typedef {{ kind: "run", suites: Suite[], tier: "core" | "full", ownArguments?: string[] }} Run
 */

/**
 * Returns the suites to run. Their commands have the tier's arguments, unless the user gave others.
 * @param {readonly Suite[]} all
 * @param {readonly string[]} argv
 * @returns {Run | { kind: "help" } | { kind: "error", message: string }}
 */
export function selectSuites(all, argv) {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const args = argv.slice(0, end);
  if (args.includes("--help") || args.includes("-h")) return { kind: "help" };
  const tier = args.includes("--full") ? "full" : "core";
  const names = args.filter((arg) => arg !== "--full" && arg !== "--except");
  const unknown = names.filter((name) => !all.some((suite) => suite.name === name));
  if (unknown.length > 0) return { kind: "error", message: `Unknown suite: ${unknown.join(", ")}` };
  const suites =
    names.length === 0 || args.includes("--except")
      ? all.filter(({ name, only = tier }) => only === tier && !names.includes(name))
      : all.filter(({ name }) => names.includes(name));
  if (end < argv.length) {
    if (suites.length !== 1) return { kind: "error", message: "Name exactly one suite before --" };
    return { kind: "run", suites, tier, ownArguments: argv.slice(end + 1) };
  }
  const sized = (suite) => ({ ...suite, command: `${suite.command} ${suite[tier] ?? ""}`.trim() });
  return { kind: "run", suites: suites.map(sized), tier };
}
