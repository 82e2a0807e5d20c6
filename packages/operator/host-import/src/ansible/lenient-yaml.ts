const QUOTED = String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"|'[^']*(?:''[^']*)*'`;
const PROPERTIES = String.raw`(?:[&!]\S*[ \t]*){0,2}`;
/** What precedes a line's value: indentation, list dashes, a key, an anchor and a tag. */
const LINE_START = new RegExp(
  `^(?:--- +)?( *(?:[-?:](?: +|$))*)${PROPERTIES}` +
    String.raw`((?:(?:${QUOTED}) *|[^\s"'[{#&!](?:(?! #).)*?):(?:[ \t]+|$))?${PROPERTIES}`,
);
/** One token of a flow collection. A quote or `#` inside a plain scalar has no special meaning. */
const FLOW_TOKEN = new RegExp(
  String.raw`${QUOTED}|#.*|\s+|[[\]{},:]|[&!][^\s[\]{},]*|(?:[^\s[\]{},:]|:(?!\s)|\s+(?=[^\s#]))+`,
  "gy",
);

/**
 * Rewrites forms that Ansible's parser accepts although YAML forbids them: a quoted string or
 * flow collection that continues without indentation, a comment with no space before it, and a lone
 * dash in a flow collection. Values and line numbers do not change.
 */
export function repairLenientYaml(source: string): string {
  const text = source.replaceAll("\r\n", "\n").replace(/\n?$/, "\n");
  const parts: string[] = [];
  /** The column of the last key or list dash. */
  let parentColumn = -1;
  /** True inside a plain or block scalar, whose lines must stay as they are. */
  let isInScalar = false;
  for (let at = 0; at < text.length;) {
    const line = text.slice(at, text.indexOf("\n", at));
    const column = line.search(/\S/);
    if (column >= 0 && !(isInScalar && column > parentColumn)) {
      const [start = "", indent = "", key] = LINE_START.exec(line) ?? [];
      const value = line.slice(start.length);
      if (key !== undefined) parentColumn = indent.length;
      else if (indent.trim() !== "") parentColumn = indent.trimEnd().length - 1;
      isInScalar = parentColumn >= 0 && /^[^"'[{#]/.test(value);
      if (/^["'[{|>]/.test(value)) {
        const tokens = isInScalar
          ? value.split("#", 1)
          : readFlowTokens(text.slice(at + start.length));
        const spaced = tokens
          .map((token) => token.replace(/^#/, " #").replace(/^-$/, '"-"'))
          .join("");
        const padding = " ".repeat(parentColumn + 1);
        const isAlone = start.trim() === "";
        parts.push(isAlone ? padding : start, spaced.replaceAll("\n", `\n${padding}`), " ");
        at += start.length + tokens.join("").length;
      }
    }
    const end = text.indexOf("\n", at) + 1 || text.length;
    parts.push(text.slice(at, end));
    at = end;
  }
  return parts.join("");
}

/** Returns the tokens of the quoted string or flow collection at the start of `text`. */
function readFlowTokens(text: string): string[] {
  const tokens: string[] = [];
  let depth = 0;
  for (const [token] of text.matchAll(FLOW_TOKEN)) {
    tokens.push(token);
    if (token === "[" || token === "{") depth += 1;
    else if (token === "]" || token === "}") depth -= 1;
    if (depth === 0) break;
  }
  return tokens;
}
