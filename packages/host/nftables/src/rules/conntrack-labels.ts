import { formatRule, formatTerms, type Rule } from "../table/rule.ts";

/**
 * Conntrack label bits. They are the highest of the kernel's 128, because other software uses the
 * lowest.
 * - `addressed`: the connection's destination before NAT was this host.
 * - `evaluated`: this table evaluated the connection when it began, whatever the rules are now.
 * - `sent`: the outbound rules evaluated the connection when it began.
 * - `fromGuest`, `intoGuest`: a guest's outbound or inbound rules evaluated it when it began.
 * - `metOutbound`, `metInbound`: the guests' table was loaded when the first packet reached that chain.
 * - `toOwnGuest`: this host opened the connection to one of its guests.
 * - `toService`: the connection dialled a local address that belongs to a Service (see ipvs.ts).
 * - `handshake`: a table saw the connection's TCP handshake, so conntrack has its true direction.
 * - `replyFromGuest`, `replyIntoGuest`: a guest's outbound or inbound rules evaluated one of its replies.
 * - `replyDenied`: those rules denied that reply.
 * - `callerSettled`, `calleeSettled`: the guests' outbound or inbound rules need not see the connection again.
 * - `bound`: at some time, only a rule with interfaces allowed the connection.
 * - `sourceByRoute`: the kernel chose the connection's source address for a route's virtual address.
 * - `leftToGuest`: the connection dialled a published port that only a container's rules decide.
 * - `toResolver`: a container opened the connection to the resolver on its own bridge.
 * - `ownPicked`: a route picked an endpoint on this host for the connection.
 * - `ownMapped`: a guest opened that connection, and dialled another port than the endpoint's.
 * - `ownUntranslated`: a guest opened that connection, and no other program's rule translated it.
 * - `seenBeforeNat`: a table has decided whether the connection gets `addressed` (see addressed.ts).
 * - `direct`: another machine dialled a masqueraded container's own address.
 */
const LABELS = {
  evaluated: 127,
  addressed: 126,
  sent: 125,
  fromGuest: 124,
  intoGuest: 123,
  toOwnGuest: 122,
  toService: 121,
  handshake: 120,
  replyFromGuest: 119,
  replyIntoGuest: 118,
  replyDenied: 117,
  callerSettled: 116,
  calleeSettled: 115,
  bound: 114,
  sourceByRoute: 113,
  leftToGuest: 112,
  toResolver: 111,
  ownPicked: 110,
  ownMapped: 109,
  ownUntranslated: 108,
  seenBeforeNat: 107,
  metOutbound: 106,
  metInbound: 105,
  direct: 104,
} as const;

/** A conntrack label, as an nft match and as the statement that sets it. */
export interface ConntrackLabel {
  readonly bit: number;
  readonly match: string;
  readonly set: string;
}

function label(bit: number): ConntrackLabel {
  const format = (kind: "label" | "set label") => formatTerms([{ kind, bit }]);
  return { bit, match: format("label"), set: format("set label") };
}

/** The labels of connections that the host's rules have evaluated, by direction. */
export const HOST_LABELS = { outbound: label(LABELS.sent), inbound: label(LABELS.evaluated) };

/** The labels of connections that a guest's rules have evaluated, by direction. */
export const GUEST_LABELS = { outbound: label(LABELS.fromGuest), inbound: label(LABELS.intoGuest) };

/** The labels by which the guests' flush guard knows that their table is loaded. */
export const MET_LABELS = {
  outbound: label(LABELS.metOutbound),
  inbound: label(LABELS.metInbound),
};

/** The labels of connections that skip the guests' chain of that direction. */
export const SETTLED_LABELS = {
  outbound: label(LABELS.callerSettled),
  inbound: label(LABELS.calleeSettled),
};

/** The label of a connection from this host to one of its guests. The guests' table sets it. */
export const TO_GUEST = label(LABELS.toOwnGuest);

/** The label of a call to a Service that IPVS serves. The guests' table sets it. */
export const TO_SERVICE = label(LABELS.toService);

/** The label of a TCP connection that conntrack did not pick up in mid-stream. */
export const HANDSHAKE_SEEN = label(LABELS.handshake);

/** The label of an inbound connection that has needed a rule with interfaces. */
export const BOUND_TO_INTERFACE = label(LABELS.bound);

/** The label of a routed connection whose source address may be replaced after DNAT. */
export const SOURCE_BY_ROUTE = label(LABELS.sourceByRoute);

/** The label of a call that skips the host's rules after the admin tier. The guests' table sets it. */
export const LEFT_TO_GUEST = label(LABELS.leftToGuest);

/** The label of a direct call to a container. The host's table sets it. */
export const DIRECT_CALL = label(LABELS.direct);

/** The label of a container's call to its engine's resolver. The guests' table sets it. */
export const TO_RESOLVER = label(LABELS.toResolver);

/** The labels of a routed call that has picked an endpoint on this host. */
export const OWN_ENDPOINT_LABELS = {
  picked: label(LABELS.ownPicked),
  mapped: label(LABELS.ownMapped),
  untranslated: label(LABELS.ownUntranslated),
};

/** The labels that record what a guest's rules say about the replies of a reversed connection. */
export const REPLY_LABELS = {
  outbound: label(LABELS.replyFromGuest),
  inbound: label(LABELS.replyIntoGuest),
  denied: label(LABELS.replyDenied),
};

/** The label of a connection whose destination before NAT was this host. */
export const ADDRESSED = label(LABELS.addressed);

/** Matches such a connection. */
export const ADDRESSED_HERE = ADDRESSED.match;

/** Statement that labels a connection as addressed to this host. */
export const SET_ADDRESSED_LABEL: string = label(LABELS.addressed).set;

/**
 * Matches, in the input hook, a connection that was addressed to this host and then translated, as by `redirect`.
 * Traffic that a transparent proxy intercepts on its way elsewhere does not match: its dialled port belongs to
 * another machine, so this host's rules say nothing about that port.
 */
export const REDIRECTED_HERE = `ct status dnat ct direction original ${ADDRESSED_HERE}`;

/** The label of a connection whose destination a table has checked before NAT. */
export const SEEN_BEFORE_NAT = label(LABELS.seenBeforeNat);

/** Matches a connection that this table evaluated when it began. */
export const WAS_EVALUATED = label(LABELS.evaluated).match;

/** Statement that labels a connection as evaluated by this table. */
export const SET_EVALUATED_LABEL = `ct label set ${LABELS.evaluated}`;

/**
 * Returns the rules that label a connection and accept its later packets. Only unconfirmed conntrack
 * entries get the label, because the kernel discards such an entry, label included, if its first
 * packet is dropped. `ct state new` is not enough: a connection that predates the table can still
 * be in that state, and ICMP errors from its peer are attributed to its entry.
 */
export function typedConnectionRules(
  { bit }: ConntrackLabel,
  comment: string,
): readonly [begins: Rule, established: Rule] {
  return [
    {
      terms: [
        { kind: "connection", is: "unconfirmed" },
        { kind: "set label", bit },
      ],
      comment: "begins",
    },
    {
      terms: [
        { kind: "connection", is: "established" },
        { kind: "label", bit },
        { kind: "counter" },
        { kind: "accept" },
      ],
      comment,
    },
  ];
}

/** Returns `typedConnectionRules` in nft's syntax. */
export function connectionRules(
  label: ConntrackLabel,
  comment: string,
): readonly [begins: string, established: string] {
  const [begins, established] = typedConnectionRules(label, comment);
  return [formatRule(begins), formatRule(established)];
}

/** The `connectionRules` for connections to this host. */
export const EVALUATED_CONNECTION_RULES = connectionRules(
  label(LABELS.evaluated),
  "baseline: established",
);

/** Matches a connection that the outbound rules evaluated when it began. */
export const WAS_SENT = label(LABELS.sent).match;

/** Statement that labels a connection as evaluated by the outbound rules. */
export const SET_SENT_LABEL = `ct label set ${LABELS.sent}`;

/** The `connectionRules` for connections that this host opens. */
export const SENT_CONNECTION_RULES = connectionRules(
  label(LABELS.sent),
  "always sent: established",
);
