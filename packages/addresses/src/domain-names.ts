/** Domain names, and the patterns with which rules match them. */

const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/;
const MAX_NAME_LENGTH = 253;
const WILDCARD = "*.";

/** Maximum number of names that a recorded flow has for its destination. */
export const MAX_NAMES_PER_FLOW = 4;

/** Returns a name or pattern in lower case and without a final dot. DNS folds only ASCII letters. */
export function normalizeDomain(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()).replace(/\.$/, "");
}

/** True for a normalized host name. Such a name is safe to print. */
export function isDomainName(text: string): boolean {
  return (
    text.length <= MAX_NAME_LENGTH &&
    text.split(".").every((label) => LABEL.test(label)) &&
    !/(^|\.)\d+$/.test(text)
  );
}

/** True for a normalized name, with or without a leading `*.`. */
export function isDomainPattern(text: string): boolean {
  return isDomainName(isWildcardDomain(text) ? `a${text.slice(1)}` : text);
}

/** True if the pattern starts with `*.`, which stands for one or more labels. */
export function isWildcardDomain(pattern: string): boolean {
  return pattern.startsWith(WILDCARD);
}

/** True if `pattern` matches a name, or every name that another pattern matches. Both are normalized. */
export function matchesDomain(pattern: string, name: string): boolean {
  return isWildcardDomain(pattern) ? name.endsWith(pattern.slice(1)) : name === pattern;
}

/** Returns all patterns that match a normalized name, the most specific first. */
export function patternsOfDomain(name: string): string[] {
  const patterns = [name];
  for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1)) {
    patterns.push(`*${name.slice(dot)}`);
  }
  return patterns;
}
