export { DerivedFile } from "./derived-file.ts";
export {
  commitFile,
  prepareFile,
  removeFile,
  replaceFile,
  syncDirectory,
} from "./durable-file.ts";
export { frame, unframe } from "./frame.ts";
export { decodeJournal, JournalFile } from "./journal-file.ts";
export { listTree } from "./list-tree.ts";
export { acquireLock, LockHeldError, type Unlock } from "./lock-file.ts";
export { bootId } from "./process-identity.ts";
export { unwritableError } from "./unwritable.ts";
