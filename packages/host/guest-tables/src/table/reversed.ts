/**
 * Keeps a guest's TCP connection that conntrack reversed before the guest had rules. A guest can forge
 * segments, so the server's segments prove nothing. The client's segments, which count as replies, go
 * through the guest's rules instead, and labels record the result.
 */
import {
  type Chain,
  type Direction,
  FROM_CLIENT_PORT,
  formatTerms,
  GUEST_LABELS,
  L4,
  REPLY_LABELS,
  type Rule,
  regularChain,
  SKIP_KNOWN_DIRECTION,
  type Term,
} from "@ringwall/nftables";

const TCP_REPLY_TERMS: readonly Term[] = [
  { kind: "protocol", number: L4.tcp },
  { kind: "connection", is: "reply" },
];
const TCP_REPLY = formatTerms(TCP_REPLY_TERMS);
const OPPOSITE = { inbound: "outbound", outbound: "inbound" } as const;

/** Accepts a reply that was only sent through the rules to be checked. */
export const PASS_REPLY = `${TCP_REPLY} accept comment "reply"`;

/** Like `PASS_REPLY`, and records that enforced rules deny the connection. */
export const PASS_DENIED_REPLY = `${TCP_REPLY} ${REPLY_LABELS.denied.set} accept comment "reply"`;

/** Returns the rule of a base chain that picks out the replies to check. */
export function checkRepliesRule(direction: Direction): string {
  return `${FROM_CLIENT_PORT} ct direction reply jump check_reply_${direction} comment "reversed"`;
}

/** Returns the rules of a body that label a checked reply, and accept the server's segments after it. */
export function reversedPrologue(direction: Direction): Rule[] {
  const checked: Term[] = [
    ...TCP_REPLY_TERMS,
    { kind: "set label", bit: REPLY_LABELS[direction].bit },
  ];
  const served: Term[] = [
    { kind: "connection", is: "original" },
    { kind: "label", bit: REPLY_LABELS[OPPOSITE[direction]].bit },
    { kind: "jump", chain: REVERSED_CHAIN.name },
  ];
  return [checked, served].map((terms) => ({ terms, comment: "reversed" }));
}

/** Accepts the server's segments, unless the client's were denied. */
export const REVERSED_CHAIN: Chain = regularChain("reversed", [
  SKIP_KNOWN_DIRECTION,
  `${REPLY_LABELS.denied.match} return comment "client denied"`,
  'counter accept comment "established"',
]);

/** Returns the chain that sends one reply of a connection through `lookups`, to the guest's rules. */
export function checkReplyChain(direction: Direction, lookups: readonly string[]): Chain {
  return regularChain(`check_reply_${direction}`, [
    SKIP_KNOWN_DIRECTION,
    `${REPLY_LABELS[direction].match} return comment "checked"`,
    // With the other guest's label, the reply would pass before any rule.
    `${GUEST_LABELS[direction].match} return comment "established"`,
    ...lookups,
  ]);
}
