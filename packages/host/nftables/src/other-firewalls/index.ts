export {
  type BlockedTraffic,
  describeChain,
  findBlockedTraffic,
  INBOUND_HOOKS,
} from "./blocked-traffic.ts";
export {
  type FirewallHook,
  HARMLESS_TARGETS,
  type Match,
  managerOf,
  parseIptables,
  parseNft,
} from "./firewall-rules.ts";
export { OtherFirewallWatcher } from "./other-firewall-watcher.ts";
export { readFirewalls } from "./read-firewalls.ts";
