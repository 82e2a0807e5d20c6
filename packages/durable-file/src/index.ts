export {
  commitFile,
  isCode,
  prepareFile,
  removeFile,
  replaceFile,
  syncDirectory,
} from "./durable-file.ts";
export { frame, unframe } from "./frame.ts";
export { decodeJournal, JournalFile } from "./journal-file.ts";
