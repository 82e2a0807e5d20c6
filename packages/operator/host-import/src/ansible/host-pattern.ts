import type { Position } from "../hosts.ts";
import { type Group, HOSTS_MAX, type Inventory, syntaxError, type Variables } from "./inventory.ts";

const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const RANGE = /^(\d*|[a-zA-Z]):(\d+|[a-zA-Z])(?::([1-9]\d*))?$/;
const PATTERN_LENGTH_MAX = 512;

/** Adds the hosts of a pattern such as `web[01:20].example.com:2222` to a group. */
export function addHostPattern(
  inventory: Inventory,
  pattern: string,
  line: number,
  group: Group,
  variables: Variables,
): void {
  const at = { file: inventory.file, line };
  if (pattern.length > PATTERN_LENGTH_MAX) {
    throw syntaxError(at, `a host name has more than ${PATTERN_LENGTH_MAX} characters`);
  }
  // `[address]:port` or `name:port`. Any other colons belong to a range or an IPv6 address.
  const [, host = pattern, port] =
    /^\[([^[\]]*)\]:(\d+)$/.exec(pattern) ??
    /^((?:[^:[\]]|\[[^\]]*\])+):(\d+)$/.exec(pattern) ??
    [];
  const all = port === undefined ? variables : new Map([["ansible_port", port], ...variables]);
  for (const name of expandRanges(host, at)) inventory.addHost(name, line, group, all);
}

function expandRanges(pattern: string, at: Position): string[] {
  let names = [""];
  // Splitting on a capture group alternates between literal text and ranges.
  for (const [index, part] of pattern.split(/\[([^\]]*)\]/).entries()) {
    const values = index % 2 === 0 ? [part] : expandRange(part, HOSTS_MAX / names.length, at);
    names = names.flatMap((name) => values.map((value) => name + value));
  }
  return names;
}

function expandRange(range: string, limit: number, at: Position): string[] {
  const invalid = (problem: string) => syntaxError(at, `the host range [${range}] ${problem}`);
  const [, begin = "", end = "", step = "1"] = RANGE.exec(range) ?? [];
  const isAlphabetic = /[a-z]/i.test(end);
  if (end === "" || isAlphabetic !== /[a-z]/i.test(begin)) {
    throw invalid("is invalid; write [1:9], [01:20], [a:f] or [0:10:2]");
  }
  const width = /^0\d/.test(begin) ? begin.length : 0;
  if (width > 0 && end.length !== width) throw invalid("needs bounds of equal length");
  const indexOf = (bound: string) => (isAlphabetic ? LETTERS.indexOf(bound) : Number(bound));
  const length = Math.floor((indexOf(end) - indexOf(begin)) / Number(step)) + 1;
  if (!(length > 0)) throw invalid("ends before it begins");
  if (length > limit) throw invalid(`gives more than ${HOSTS_MAX} hosts`);
  return Array.from({ length }, (_unused, index) => {
    const value = indexOf(begin) + index * Number(step);
    return isAlphabetic ? LETTERS.charAt(value) : String(value).padStart(width, "0");
  });
}
