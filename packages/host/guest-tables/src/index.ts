export { bootTableOf } from "./boot/boot-table.ts";
export type { Sender } from "./first-packets/first-packets.ts";
export { type AddressGaps, toGuestGaps } from "./gaps/address-gap.ts";
export type { Locality } from "./gaps/local-addresses.ts";
export { type BridgeSubnets, createSubnetReader } from "./gaps/private-subnets.ts";
export {
  type EngineLayout,
  type FoundTable,
  type GuestBackend,
  type GuestBinding,
  type GuestTable,
  holderOf,
  type VmState,
} from "./guest-backend.ts";
export {
  type GuestBody,
  guestBody,
  standInFor,
} from "./guest-body.ts";
export type { GuestSurvey } from "./guest-survey.ts";
export { parseAnySource } from "./sources/any-source.ts";
export { changeFleetAddresses, type FleetAddresses } from "./sources/fleet-addresses.ts";
export { bodiesOf, isClosed, isEnforcing } from "./table/compile-table.ts";
export { closedSubnets } from "./table/engine-bridges.ts";
export { findExemptCalls } from "./table/exempt-calls.ts";
export { MemoryGuestBackend } from "./table/memory-guest-backend.ts";
export { NftablesGuestBackend } from "./table/nftables-guest-backend.ts";
export { isInPool, parseRoutedPool } from "./table/routed-pool.ts";
