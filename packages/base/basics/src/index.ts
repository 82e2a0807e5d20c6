export { abbreviateLines, abbreviateList, abbreviateMessage, andMore } from "./abbreviate.ts";
export { AgentError, type AgentErrorCode } from "./agent-error.ts";
export { Backoff, backoffMs } from "./backoff.ts";
export { count } from "./count.ts";
export { csvLine } from "./csv.ts";
export { describeError, type ErrorReport, reportError } from "./error-report.ts";
export { escapeControls, UNSAFE_CHARACTERS } from "./escape-controls.ts";
export { firstIndex } from "./first-index.ts";
export {
  abbreviateFinding,
  type FindingLine,
  OperatorError,
  type OperatorErrorCode,
  type OperatorErrorDetails,
} from "./operator-error.ts";
export {
  DONE,
  type Failure,
  failure,
  type Result,
  type Success,
  success,
  unwrap,
} from "./result.ts";
export { RingwallError, type RingwallErrorOptions } from "./ringwall-error.ts";
export { sanitizeControlCharacters } from "./sanitize.ts";
export { Semaphore } from "./semaphore.ts";
export { firstAfter, SortedIds } from "./sorted-ids.ts";
export { messageOf, systemCode } from "./thrown.ts";
export { clockText, firstSecondText, isoTime, timeText, utcText } from "./time.ts";
