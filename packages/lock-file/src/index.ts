export { acquireLock, LockHeldError, type Unlock } from "./lock-file.ts";
export { bootId } from "./process-identity.ts";
