export { normalizeCidr } from "@ringwall/addresses";
export { compareBytes as compareText } from "@ringwall/byte-order";
export { apply } from "./apply.ts";
export type { Canonical } from "./brand.ts";
export {
  canonical,
  canonicalOrderedRule,
  canonicalRoute,
  canonicalRule,
  empty,
  type PolicyInput,
  withVersion,
} from "./canonical.ts";
export { writeClusterService } from "./cluster-service.ts";
export {
  assemble,
  assembleFromSets,
  type Content,
  type ContentLookup,
  type ContentSet,
  content,
  contentSet,
  decodeManifest,
  manifestDigest,
  references,
  setsByDigest,
} from "./content.ts";
export * from "./decide/index.ts";
export { describe, describeChanges } from "./describe.ts";
export { delta, diff } from "./diff.ts";
export { bodyDigest, bodyDigestBytes, encodeManifest } from "./digest.ts";
export { hasDeadlines, msUntilNextEnd, policyAt } from "./ended-rules.ts";
export { enforcedPart } from "./enforced-part.ts";
export { equal } from "./equal.ts";
export { RenderedError, type RenderedErrorCode } from "./errors.ts";
export { withExpiredPeers } from "./expired-peers.ts";
export { EXPIRED_PEERS_PREFIX } from "./markers.ts";
export { marshal, type Ordering, unmarshal, writeOrdering } from "./marshal.ts";
export {
  NODE_ROUTE_PREFIX,
  namedNodeRoute,
  nodeRoutes,
  ownRoutes,
  withNodeRoutes,
} from "./node-routes.ts";
export { GuestDecoder, type ReceivedGuest } from "./objects/guest-decoder.ts";
export {
  type EncodedGuests,
  GuestEncoder,
  type GuestToSend,
  type GuestVersion,
} from "./objects/guest-encoder.ts";
export { fleetAddressesDigest, inForceDigest } from "./objects/in-force-digest.ts";
export { applySetChange, type FindSet } from "./objects/object-table.ts";
export { describeSet, type SetToSend } from "./objects/sent-objects.ts";
export { writeResetConnections } from "./reset-connections.ts";
export { RulePool } from "./rule-pool.ts";
export {
  FOLLOWED_ROUTES_LEVEL,
  hasOrderedRules,
  isFollowedRoute,
  schemaLevelOf,
} from "./schema-level.ts";
export { knownDifference, setDifference } from "./set-difference.ts";
export { endpointSet, peerSet } from "./sets.ts";
export {
  joinManifest,
  listedSets,
  WIDE_SET_PREFIX,
  WIDE_SETS_ID,
  wideSetEntry,
  wideSetNames,
  withWideSets,
} from "./wide-sets.ts";
export { varintBytes, WireWriter } from "./wire-writer.ts";
export { withMarkers, withRules } from "./with-rules.ts";
