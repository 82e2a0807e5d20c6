/**
 * NodeLocal DNS turns off connection tracking for its port in both directions, so its answers are no
 * replies to conntrack: https://github.com/kubernetes/dns/blob/master/cmd/node-cache/app/cache_app.go
 */

/** Matches an untracked DNS query. */
export const UNTRACKED_DNS_QUERY = "ct state untracked meta l4proto { 6, 17 } th dport 53";

/** Matches, by protocol, an untracked packet from the DNS port that opens no TCP connection. */
export const UNTRACKED_DNS_ANSWERS = {
  udp: "ct state untracked udp sport 53",
  tcp: "ct state untracked tcp sport 53 tcp flags & (syn | ack) != syn",
} as const;
