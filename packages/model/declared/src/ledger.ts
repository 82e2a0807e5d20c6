// Entry point for the control plane. It omits plans, profiles and pulls, which would take longer to
// load than some services take to start.
export { DeclaredError } from "./errors.ts";
export { type Ledger, readLedger, writeLedger } from "./plan/ledger.ts";
export { hasOwner, Owners, type RepoClaim, type WrittenOwner } from "./plan/owners.ts";
export { Content } from "./tree/content.ts";
