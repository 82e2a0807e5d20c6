export {
  type Flow,
  forgetAddress,
  forgetFlow,
  listFlows,
  readFlows,
  readPortFlows,
} from "./conntrack/conntrack.ts";
export { type PortlessFlow, readPortlessFlows } from "./conntrack/portless-flows.ts";
export type { ExternalChangeTracker } from "./driver/external-change-tracker.ts";
export { NftMonitor } from "./driver/nftables-monitor.ts";
export { type NftResponse, NftSession } from "./driver/nftables-session.ts";
export { runNft } from "./driver/run-nft.ts";
export { AgentError, type AgentErrorCode } from "./errors.ts";
export {
  type AlwaysAccept,
  DNS,
  formatAlwaysAccept,
  parseAlwaysAccept,
  parseAlwaysSend,
  trafficOf,
} from "./rules/always-accept.ts";
export {
  type AgentTraffic,
  agentChain,
  agentExemptions,
  agentTrafficMatches,
  baselineRules,
  dialledAlwaysAcceptRules,
  ESSENTIAL_OUTBOUND,
  ESSENTIAL_TRAFFIC,
  exemptionMatches,
  outboundBaselineRules,
} from "./rules/baseline.ts";
export { toNftComment } from "./rules/comment.ts";
export {
  ADDRESSED_CHAIN,
  ADDRESSED_HERE,
  connectionRules,
  EVALUATED_CONNECTION_RULES,
  GUEST_LABELS,
  REDIRECTED_HERE,
  SET_EVALUATED_LABEL,
  SET_SENT_LABEL,
  TO_GUEST,
} from "./rules/conntrack-labels.ts";
export {
  DIRECTIONS,
  type Direction,
  GUEST_ESSENTIAL,
  GUEST_HOOKS,
  GUEST_TABLE,
  HOST_TRAFFIC,
} from "./rules/guest-hooks.ts";
export { checkPort, inexpressible } from "./rules/inexpressible.ts";
export { L4, PORT_L4 } from "./rules/l4-protocol.ts";
export { type PeerCover, peerCover } from "./rules/peer-cover.ts";
export { comparedPortMatches } from "./rules/port-cover.ts";
export {
  dialledProtocolMatches,
  FAMILIES,
  type Family,
  joinRule,
  protocolMatch,
} from "./rules/protocol-match.ts";
export { DIALLED_PORT } from "./rules/published.ts";
export type { ListDifference } from "./table/list-difference.ts";
export {
  isJsonObject,
  type LiveTable,
  readLiveTable,
  ruleNames,
  type TableStructure,
  terseListCommand,
} from "./table/live-table.ts";
export {
  type AddressSet,
  ALLOW_CHAIN,
  ALLOW_PUBLISHED_CHAIN,
  BODY_CHAIN,
  type Chain,
  type CompiledRule,
  CUT_SETS,
  changedChains,
  countElements,
  countRules,
  DENIED_SETS,
  type DeniedSets,
  type FlowSet,
  INPUT_CHAIN,
  isSameChain,
  MODE_COMMENTS,
  type ModeComments,
  OUTBOUND_DENIED_SETS,
  OUTBOUND_MODE_COMMENTS,
  PATHS,
  type PacketPath,
  type Ruleset,
  TABLE,
  type TableContents,
} from "./table/ruleset.ts";
export {
  createOnlyScript,
  fullScript,
  removeScript,
  replaceChainScript,
  sampleScript,
  serializeStructure,
  tableScript,
} from "./table/script.ts";
export { SetElements } from "./table/set-elements.ts";
