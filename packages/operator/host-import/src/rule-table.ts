/** The parts of a firewall rule, as normalized column titles begin. */
const RULE_PARTS = [
  /^(?:src|source|from(?!port)|cidr|remote)/,
  /^(?:dst|dest|target|to(?:$|ip|addr|host|zone))/,
  /^(?:.*ports?(?:range)?|services?)$/,
  /^(?:ip)?proto/,
  /^(?:action|access|verdict|direction)$/,
];
/** A list of hosts can have two of these, such as the port and protocol of their remote access. */
const MIN_PARTS = 3;

/** True if normalized column titles are those of a table of firewall rules. */
export function isRuleTable(titles: readonly string[]): boolean {
  const parts = titles.map((title) => RULE_PARTS.findIndex((part) => part.test(title)));
  return new Set(parts.filter((part) => part >= 0)).size >= MIN_PARTS;
}
