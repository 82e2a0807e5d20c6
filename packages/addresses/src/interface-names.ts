/** The patterns with which rules match network interfaces. */

/** Linux allows 15 bytes. The characters are those that need no escaping in nft's syntax. */
const PATTERN = /^(?!\.\.?$)(?=.{1,15}$)[A-Za-z0-9_.@=+-]+\*?$/;

/** True for an interface's name, or for a prefix followed by `*`. */
export function isInterfacePattern(text: string): boolean {
  return PATTERN.test(text);
}

/** True if `pattern` matches a name, or every name that another pattern matches. */
export function matchesInterface(pattern: string, name: string): boolean {
  return pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}
