/** The annotations that say how a health check runs. Only the agent reads them. */
import type { Annotations } from "./annotations.ts";
import { EndpointError } from "./errors.ts";

/** The time from one probe to the next, from `500ms` to `60s`. */
export const CHECK_INTERVAL_ANNOTATION = "endpoint.ringwall.io/check-interval";

/** How long a probe waits for its answer, from `100ms` to `30s`. */
export const CHECK_TIMEOUT_ANNOTATION = "endpoint.ringwall.io/check-timeout";

/** The failed probes in a row that make an address fail, from 1 to 100. */
export const CHECK_FAILURES_ANNOTATION = "endpoint.ringwall.io/check-failures";

/** The successful probes in a row that make an address pass, from 1 to 100. */
export const CHECK_SUCCESSES_ANNOTATION = "endpoint.ringwall.io/check-successes";

/** The text that a `tcp` check sends, at most 1,024 bytes. It needs `check-expect`. */
export const CHECK_SEND_ANNOTATION = "endpoint.ringwall.io/check-send";

/** The text that a `tcp` check needs in the first 16 KiB of the answer, at most 256 bytes. */
export const CHECK_EXPECT_ANNOTATION = "endpoint.ringwall.io/check-expect";

export const CHECK_OPTIONS: readonly string[] = [
  CHECK_INTERVAL_ANNOTATION,
  CHECK_TIMEOUT_ANNOTATION,
  CHECK_FAILURES_ANNOTATION,
  CHECK_SUCCESSES_ANNOTATION,
  CHECK_SEND_ANNOTATION,
  CHECK_EXPECT_ANNOTATION,
];

/** How often a check probes, and how patient it is. */
export interface CheckTiming {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly failures: number;
  readonly successes: number;
}

export const DEFAULT_CHECK_TIMING: CheckTiming = {
  intervalMs: 2000,
  timeoutMs: 1500,
  failures: 3,
  successes: 2,
};

/** What a TCP check sends, and what the answer must contain. */
export interface CheckTexts {
  readonly send?: string;
  readonly expect?: string;
}

const MAX_COUNT = 100;
const MAX_SEND_BYTES = 1024;
const MAX_EXPECT_BYTES = 256;
const DURATION = /^(\d{1,5}(?:\.\d{1,3})?)(ms|s)$/;
/** Stands in errors for a value that may hold a password. */
export const HIDDEN_VALUE = "…";

/**
 * True for an annotation that must not leave its host, because it may hold a password. That includes
 * misspelled ones, such as `endpoint.aether.io/check-sent`.
 */
export function isCheckOption(key: string): boolean {
  return /^endpoint\.(aether|ringwall)\.io\/check./.test(key);
}

/**
 * Returns a check's timing. An invalid value is passed to `report` and has its default, so that a typo takes
 * no endpoint out of its routes.
 */
export function checkTiming(
  annotations: Annotations,
  report: (error: EndpointError) => void = () => undefined,
): CheckTiming {
  const read = (key: string, parse: (text: string) => number, range: Range, hint: string) => {
    const text = annotations?.[key];
    if (text === undefined) return undefined;
    const value = parse(text);
    if (value >= range.least && value <= range.most) return value;
    report(new EndpointError("check", key, text, hint));
    return undefined;
  };
  const duration = (key: string, least: number, most: number) =>
    read(key, parseMs, { least, most }, `write a time from ${least}ms to ${most / 1000}s`);
  const count = (key: string) =>
    read(key, parseCount, { least: 1, most: MAX_COUNT }, `write a number from 1 to ${MAX_COUNT}`);
  return {
    intervalMs: duration(CHECK_INTERVAL_ANNOTATION, 500, 60_000) ?? DEFAULT_CHECK_TIMING.intervalMs,
    timeoutMs: duration(CHECK_TIMEOUT_ANNOTATION, 100, 30_000) ?? DEFAULT_CHECK_TIMING.timeoutMs,
    failures: count(CHECK_FAILURES_ANNOTATION) ?? DEFAULT_CHECK_TIMING.failures,
    successes: count(CHECK_SUCCESSES_ANNOTATION) ?? DEFAULT_CHECK_TIMING.successes,
  };
}

/** Returns the texts of a check of this kind. Throws EndpointError `check`, which quotes neither. */
export function checkTexts(annotations: Annotations, kind: string): CheckTexts {
  const read = (key: string, mostBytes: number) => {
    const text = annotations?.[key];
    if (text === undefined) return undefined;
    const bytes = new TextEncoder().encode(text).length;
    if (kind !== "tcp") throw hiddenError(key, "only a tcp check sends and expects text");
    if (bytes === 0 || bytes > mostBytes)
      throw hiddenError(key, `it has ${bytes} bytes; write 1 to ${mostBytes}`);
    return text;
  };
  const send = read(CHECK_SEND_ANNOTATION, MAX_SEND_BYTES);
  const expect = read(CHECK_EXPECT_ANNOTATION, MAX_EXPECT_BYTES);
  if (expect !== undefined) return send === undefined ? { expect } : { send, expect };
  if (send === undefined) return {};
  throw hiddenError(CHECK_SEND_ANNOTATION, `add ${CHECK_EXPECT_ANNOTATION}`);
}

interface Range {
  readonly least: number;
  readonly most: number;
}

function parseMs(text: string): number {
  const [, number, unit] = DURATION.exec(text) ?? [];
  return Math.round(Number(number) * (unit === "s" ? 1000 : 1));
}

function parseCount(text: string): number {
  return /^\d{1,3}$/.test(text) ? Number(text) : Number.NaN;
}

function hiddenError(key: string, hint: string): EndpointError {
  return new EndpointError("check", key, HIDDEN_VALUE, hint);
}
