export * from "./conntrack/index.ts";
export type { DriftFindings } from "./driver/drift-check.ts";
export { FlushGuard, isGuardHeld } from "./driver/flush-guard.ts";
export { NftLister } from "./driver/nftables-lister.ts";
export type { NftResponse } from "./driver/nftables-session.ts";
export * from "./driver/refusal-classifier.ts";
export { type NftRun, runNft } from "./driver/run-nft.ts";
export * from "./driver/table-driver.ts";
export { adaptVerdictMaps } from "./driver/verdict-maps.ts";
export {
  type EvaluatedFlow,
  evaluateFlows,
  type FlowEvaluation,
  type FlowKey,
} from "./flows/evaluate-flows.ts";
export { parsePrefixes } from "./flows/parse-prefixes.ts";
export {
  createSourceAggregator,
  disjointNets,
  maskAddress,
  nearNets,
} from "./flows/source-aggregation.ts";
export type { Casualty } from "./kernel/kernel-options.ts";
export { KernelSupport } from "./kernel/kernel-support.ts";
export { readGeneration, requireNftables } from "./netlink/requests.ts";
export * from "./other-firewalls/index.ts";
export * from "./planner/plan-reload.ts";
export * from "./planner/plan-update.ts";
export { needsStandIns } from "./planner/stand-ins.ts";
export { ADDRESSED_CHAIN, ADDRESSED_NAT_CHAIN, LABEL_BEFORE_NAT } from "./rules/addressed.ts";
export {
  type AlwaysAccept,
  DNS,
  dnsTo,
  entryMatches,
  exemptionMatches,
  exemptsDns,
  type FallbackPorts,
  formatAlwaysAccept,
  type PeerEnd,
  parseAlwaysAccept,
  parseAlwaysSend,
  parseFallbackPorts,
  sentMatches,
  trafficOf,
} from "./rules/always-accept.ts";
export {
  type AgentTraffic,
  agentChain,
  agentExemptions,
  agentTrafficMatches,
  baselineRules,
  DHCP_RENEWALS,
  DHCP_REQUESTS,
  DHCPV6_REQUESTS,
  dialledAlwaysAcceptRules,
  ESSENTIAL_OUTBOUND,
  ESSENTIAL_TRAFFIC,
  NEIGHBOUR_DISCOVERY,
  outboundBaselineRules,
} from "./rules/baseline.ts";
export { toNftComment } from "./rules/comment.ts";
export {
  ADDRESSED,
  ADDRESSED_HERE,
  BOUND_TO_INTERFACE,
  connectionRules,
  DIRECT_CALL,
  EVALUATED_CONNECTION_RULES,
  GUEST_LABELS,
  HANDSHAKE_SEEN,
  HOST_LABELS,
  LEFT_TO_GUEST,
  MET_LABELS,
  OWN_ENDPOINT_LABELS,
  REDIRECTED_HERE,
  REPLY_LABELS,
  SEEN_BEFORE_NAT,
  SET_ADDRESSED_LABEL,
  SET_EVALUATED_LABEL,
  SET_SENT_LABEL,
  SETTLED_LABELS,
  SOURCE_BY_ROUTE,
  TO_GUEST,
  TO_RESOLVER,
  TO_SERVICE,
  typedConnectionRules,
  WAS_EVALUATED,
  WAS_SENT,
} from "./rules/conntrack-labels.ts";
export {
  BRIDGE_ESSENTIAL,
  DIRECTIONS,
  type Direction,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  GUEST_TABLE,
  HOST_TRAFFIC,
  ROUTE_PRIORITIES,
} from "./rules/guest-hooks.ts";
export { checkPort, inexpressible } from "./rules/inexpressible.ts";
export { AFTER_IPVS, deferServiceCalls, FORWARDED_BY_IPVS } from "./rules/ipvs.ts";
export { L4, PORT_L4 } from "./rules/l4-protocol.ts";
export { type PeerCover, peerCover } from "./rules/peer-cover.ts";
export { comparedPortMatches, comparedPortTerms, isListWithRange } from "./rules/port-cover.ts";
export {
  dialledProtocolMatches,
  FAMILIES,
  type Family,
  familyOf,
  joinRule,
  protocolMatch,
  protocolTerms,
} from "./rules/protocol-match.ts";
export { DIALLED_PORT } from "./rules/published.ts";
export {
  FIRST_EPHEMERAL_PORT,
  FROM_CLIENT_PORT,
  isClientPort,
  LABEL_HANDSHAKE,
  MID_STREAM,
  SKIP_KNOWN_DIRECTION,
  serverMatches,
  TO_CLIENT_PORT,
  WITHOUT_SYN,
} from "./rules/reversed.ts";
export { UNTRACKED_DNS_ANSWERS, UNTRACKED_DNS_QUERY } from "./rules/untracked-dns.ts";
export {
  type Command,
  formatTransaction,
  scriptCommands,
  type Transaction,
} from "./table/commands.ts";
export { findDifferences, matchesModel } from "./table/compare.ts";
export * from "./table/guard.ts";
export {
  commentOf,
  isJsonObject,
  type LiveRule,
  type LiveTable,
  lastListing,
  terseListCommand,
} from "./table/live-table.ts";
export { formatRule, formatTerms, type Rule, type Term, type Verdict } from "./table/rule.ts";
export { elementCommands, fullScript, tableScript, toScript } from "./table/script.ts";
export { SetElements } from "./table/set-elements.ts";
export * from "./table/table.ts";
export { readTarget, verdictMap } from "./table/verdict-map.ts";
