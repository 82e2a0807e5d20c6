const TRACEPARENT = /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/;

/** The parts of a W3C traceparent. */
interface ParsedTrace {
  /** 32 lower-case hex digits. */
  readonly traceId: string;
  /** 16 lower-case hex digits. */
  readonly spanId: string;
  /** False if the trace is not recorded. */
  readonly sampled: boolean;
}

/** Creates the traceparent of a new, sampled trace. Pass the step's `random`. */
export function newTrace(random: () => number): string {
  return `00-${hex(random, 32)}-${hex(random, 16)}-01`;
}

/** Creates a child span's traceparent. Starts a new trace if `parent` is missing or invalid. */
export function childTrace(parent: string | undefined, random: () => number): string {
  const parts = parent === undefined ? undefined : parseTrace(parent);
  if (parts === undefined) return newTrace(random);
  return `00-${parts.traceId}-${hex(random, 16)}-${parts.sampled ? "01" : "00"}`;
}

/**
 * Returns the traceparent for a piece of work: a child of `parent` if there is one, otherwise a new
 * trace with probability `ratio`. Returns undefined for unsampled work, which has no tracing cost.
 */
export function sampledTrace(
  parent: string | undefined,
  ratio: number,
  random: () => number,
): string | undefined {
  if (parent !== undefined) return childTrace(parent, random);
  return ratio >= 1 || (ratio > 0 && random() < ratio) ? newTrace(random) : undefined;
}

/**
 * Parses a traceparent. Returns undefined if it is malformed, not version 00, or has an all-zero
 * id.
 */
export function parseTrace(text: string): ParsedTrace | undefined {
  const match = TRACEPARENT.exec(text);
  const [, traceId, spanId, flags] = match ?? [];
  if (traceId === undefined || spanId === undefined || flags === undefined) return undefined;
  if (/^0+$/.test(traceId) || /^0+$/.test(spanId)) return undefined;
  return { traceId, spanId, sampled: (Number.parseInt(flags, 16) & 1) === 1 };
}

function hex(random: () => number, digits: number): string {
  let text = "";
  while (text.length < digits) {
    text += Math.floor(random() * 0x1_0000)
      .toString(16)
      .padStart(4, "0");
  }
  // All zeros is not a valid id.
  return /^0+$/.test(text) ? `${text.slice(1)}1` : text;
}
