export { Admission, type AdmissionResult } from "./admission.ts";
export type { BlobSource } from "./blob-source.ts";
export { type HeadState, HeadTree } from "./head-tree.ts";
export { type ProposedChange, validateProposedChange } from "./proposed-change.ts";
export { readRequestedChanges } from "./requested-changes.ts";
