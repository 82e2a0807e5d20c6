export {
  type BlockedTraffic,
  describeChain,
  findBlockedTraffic,
  INBOUND_HOOKS,
} from "./blocked-traffic.ts";
export {
  type FirewallHook,
  MAX_DEPTH,
  type Match,
  managerOf,
  parseIptables,
  parseNft,
} from "./firewall-rules.ts";
export { evaluateNat, findTranslation } from "./follow-nat.ts";
export { type HostNat, NatSurvey, natOf, type PublishedPort } from "./nat-survey.ts";
export { OtherFirewallWatcher } from "./other-firewall-watcher.ts";
export { readFirewalls } from "./read-firewalls.ts";
export {
  type NatAccess,
  type NatHook,
  type NatHooks,
  parseLegacyHook,
  readNatHooks,
} from "./read-nat.ts";
export {
  createTimedRunner,
  ListingTimeout,
  type RunListing,
  rethrowTimeout,
} from "./timed-runner.ts";
