// Reads test/core.txt, which describes its own format. Plain JavaScript that runs on Node 20.

/**
 * @typedef {import("./core-list.d.mts").CoreSuite} CoreSuite
 */

const SUITE_LINE = /^\[([\w-]+)\](.*)$/;

/**
 * Parses the list of the core's tests. Throws an error that names the line if it is malformed.
 * @param {string} text
 * @returns {Map<string, CoreSuite>} the suites by name
 */
export function parseCoreList(text) {
  const suites = new Map();
  let files;
  let titles;
  for (const [index, line] of text.split("\n").entries()) {
    const fail = (problem) => {
      throw new Error(`line ${index + 1} of the list of core tests: ${problem}`);
    };
    const content = line.trim();
    if (content === "" || content.startsWith("#")) continue;
    const [, name, args] = SUITE_LINE.exec(line.trimEnd()) ?? [];
    if (name !== undefined) {
      if (suites.has(name)) fail(`[${name}] appears twice`);
      files = new Map();
      titles = undefined;
      suites.set(name, { arguments: args.trim(), files });
    } else if (/^\s/.test(line)) {
      if (titles === undefined) fail("a test's title must follow its file");
      titles.push(content);
    } else {
      if (files === undefined) fail("a file must follow its [suite]");
      // A file may appear under several comments.
      titles = files.get(content) ?? [];
      files.set(content, titles);
    }
  }
  for (const suite of suites.values()) {
    for (const [file, { length }] of suite.files)
      if (length === 0) throw new Error(`the list of core tests names no test of ${file}`);
  }
  return suites;
}
