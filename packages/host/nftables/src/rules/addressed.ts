/**
 * Labels the connections whose destination before NAT is this host.
 *
 * Even a base chain of one rule slows every packet, so a Kubernetes node has NAT chains for this,
 * which established packets skip. Such a chain also misses an unanswered flow that is older than the chain,
 * and a first packet that another NAT chain of the same priority has translated (`nf_nat_inet_fn` in
 * net/netfilter/nf_nat_core.c). The guests' table labels those, in a chain that sees every packet anyway.
 * Labelling only there would open the published ports whenever that table is deleted.
 *
 * Other hosts keep filter chains, because the first NAT chain turns on NAT for the whole host. That adds
 * the kernel's own hooks, and can change source ports.
 */
import { baseChain, type Chain } from "../table/table.ts";
import { SEEN_BEFORE_NAT, SET_ADDRESSED_LABEL } from "./conntrack-labels.ts";

/** Right after conntrack. The kernel allows a NAT chain no lower priority. */
const HOOK = { hook: "prerouting", priority: -199 };
const LABEL_IF_LOCAL = `fib daddr type local ${SET_ADDRESSED_LABEL}`;
const COMMENT = 'comment "addressed to this host"';

/** Sees every packet, before any NAT. */
export const ADDRESSED_CHAIN: Chain = baseChain("addressed", HOOK, [
  `ct state new ${LABEL_IF_LOCAL} ${COMMENT}`,
]);

/** The rule of `ADDRESSED_CHAIN` without a comment. It also records that it has seen the connection. */
export const LABEL_BEFORE_NAT = `ct state new ${SEEN_BEFORE_NAT.set} ${LABEL_IF_LOCAL}`;

/** Takes the place of `ADDRESSED_CHAIN` on a node. A chain cannot change its type, so it has another name. */
export const ADDRESSED_NAT_CHAIN: Chain = baseChain("addressed_nat", { ...HOOK, type: "nat" }, [
  `${LABEL_BEFORE_NAT} ${COMMENT}`,
]);
