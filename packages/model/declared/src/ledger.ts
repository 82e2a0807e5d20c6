// Entry point for the control plane and the console. It omits plans, profiles and pulls, which would take
// longer to load than some services take to start.
export { DeclaredError } from "./errors.ts";
export { type Ledger, readLedger, writeLedger } from "./plan/ledger.ts";
export { hasOwner, Owners, ownerText, type RepoClaim, type WrittenOwner } from "./plan/owners.ts";
export { Content } from "./tree/content.ts";
