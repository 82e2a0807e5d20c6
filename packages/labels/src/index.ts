export { compareBytes } from "@ringwall/byte-order";
export { LabelsError, type LabelsErrorCode } from "./errors.ts";
export {
  isLabelKey,
  isLabelValue,
  isTagValue,
  LABEL_BYTES_MAX,
  LABELS_PER_WORKLOAD_MAX,
  type LabelProblem,
  labelProblems,
} from "./grammar.ts";
export { implies } from "./implies.ts";
export {
  EVERY_WORKLOAD,
  hasPositiveTerm,
  hasWildcardTerm,
  isEveryWorkload,
  matches,
  type SelectorSpec,
  type SelectorTerm,
  selectorTerms,
} from "./selector.ts";
export { parseBoundedSelector, SELECTOR_LIMITS, selectorSizeProblem } from "./selector-limits.ts";
export { formatSelector, parseSelector, parseWildcardSelector } from "./selector-text.ts";
export { labelsVersion } from "./version.ts";
