/**
 * Conntrack label bits. They are the highest of the kernel's 128, because other software uses the
 * lowest.
 * - `addressed`: the connection's destination before NAT was this host.
 * - `judged`: this table evaluated the connection when it began, whatever the rules are now.
 * - `sent`: the outbound rules evaluated the connection when it began.
 */
const LABELS = { evaluated: 127, addressed: 126, sent: 125 } as const;

/** Matches a connection whose destination before NAT was this host. */
export const ADDRESSED_HERE = `ct label ${LABELS.addressed}`;

/**
 * Matches, in the input hook, a connection that was addressed to this host and then translated, as by `redirect`.
 * Traffic that a transparent proxy intercepts on its way elsewhere does not match: its dialled port belongs to
 * another machine, so this host's rules say nothing about that port.
 */
export const REDIRECTED_HERE = `ct status dnat ct direction original ${ADDRESSED_HERE}`;

/** Labels connections addressed to this host. Runs right after conntrack and before any NAT. */
export const ADDRESSED_CHAIN = {
  name: "addressed",
  hook: "type filter hook prerouting priority -199; policy accept;",
  rules: [
    `ct state new fib daddr type local ct label set ${LABELS.addressed} comment "addressed to this host"`,
  ],
} as const;

/** Statement that labels a connection as evaluated by this table. */
export const SET_EVALUATED_LABEL = `ct label set ${LABELS.evaluated}`;

/**
 * Accepts established and related packets of labelled connections. Only unconfirmed conntrack
 * entries get the label, because the kernel discards such an entry, label included, if its first
 * packet is dropped. `ct state new` is not enough: a connection that predates the table can still
 * be in that state, and ICMP errors from its peer are attributed to its entry.
 */
export const EVALUATED_CONNECTION_RULES = [
  `ct status & confirmed == 0 ${SET_EVALUATED_LABEL} comment "begins"`,
  `ct state established,related ct label ${LABELS.evaluated} counter accept comment "baseline: established"`,
] as const;

/** Statement that labels a connection as evaluated by the outbound rules. */
export const SET_SENT_LABEL = `ct label set ${LABELS.sent}`;

/** The counterpart of `EVALUATED_CONNECTION_RULES` for connections that this host opens. */
export const SENT_CONNECTION_RULES = [
  `ct status & confirmed == 0 ${SET_SENT_LABEL} comment "begins"`,
  `ct state established,related ct label ${LABELS.sent} counter accept comment "always sent: established"`,
] as const;
