export { Admission, type AdmissionResult } from "./admission.ts";
export type { BlobSource } from "./blob-source.ts";
export { type HeadState, HeadTree } from "./head-tree.ts";
export { type ProposedChange, proposedChange } from "./proposed-change.ts";
export { requestedChanges } from "./requested-changes.ts";
