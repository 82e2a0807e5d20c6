import { abbreviateLines } from "./abbreviate.ts";
import { escapeControls } from "./escape-controls.ts";
import { RingwallError } from "./ringwall-error.ts";
import { systemCode } from "./thrown.ts";

const MAX_CAUSES_SHOWN = 8;
const MAX_CAUSES_VISITED = 1000;
const MAX_FRAMES = 20;
const MAX_LINE_LENGTH = 1000;
/** The patterns of `SECRETS` search this much of a text, which bounds their time. */
const MAX_SEARCHED_LENGTH = 4 * MAX_LINE_LENGTH;

/** The secrets that a library's message can quote, each with its replacement. */
const SECRETS: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(-----END [A-Z ]*-----|$)/gs, "[redacted]"],
  // An NKey seed, a JWT and a join token.
  [/\bS[A-Z2-7]{57}\b|\beyJ[\w-]+\.[\w.-]+|\brwj\d+\.[\w-]+/g, "[redacted]"],
  // A word in lower case is prose, as in "Basic authentication failed".
  [/\b(Bearer|Basic) (?![a-z]+\.?(?![\w.~+/=-]))[\w.~+/=-]{8,}/g, "$1 [redacted]"],
  [/:\/\/[^\s/]*@/g, "://[redacted]@"],
  // The path or query of a webhook's URL is its password.
  [/(https?:\/\/[^\s/?]+)[/?][^\s"']+/g, "$1/[redacted]"],
  // JSON.parse quotes the input around an error.
  [/(\.\.\.)?".*"(\.\.\.)? is not valid JSON/s, "the input is not valid JSON"],
];

/** An unexpected error, as lines that are safe for a terminal or a log. */
export interface ErrorReport {
  readonly message: string;
  /** The causes, each before its own causes. Omits those that a message already quotes. */
  readonly causes: readonly string[];
  /** The stack's frames, such as "at run (file:///run.js:1:1)". */
  readonly frames: readonly string[];
}

/**
 * Describes a thrown value with its chain of causes, including the members of an AggregateError.
 * Reads only names, codes and messages, because other properties can hold a request's credentials.
 */
export function reportError(thrown: unknown): ErrorReport {
  const message = textOf(thrown) ?? "a value without a message was thrown";
  return {
    message: safeLine(message),
    causes: abbreviateLines(listCauses(thrown, message), MAX_CAUSES_SHOWN).map(safeLine),
    frames: framesOf(thrown).slice(0, MAX_FRAMES).map(safeLine),
  };
}

/** Returns the message of an expected error, or the lines of `reportError` for any other. */
export function describeError(thrown: unknown): string {
  if (thrown instanceof RingwallError) return thrown.message;
  const { message, causes, frames } = reportError(thrown);
  return [
    message,
    ...causes.map((cause) => `  caused by: ${cause}`),
    ...frames.map((frame) => `    ${frame}`),
  ].join("\n");
}

function listCauses(root: unknown, rootText: string): string[] {
  const lines = new Set<string>();
  const visited = new Set<unknown>([root]);
  const visit = (error: unknown, outerTexts: readonly string[]): void => {
    for (const cause of directCauses(error)) {
      if (visited.size > MAX_CAUSES_VISITED) return;
      if (visited.has(cause)) continue;
      visited.add(cause);
      const text = textOf(cause);
      if (text === undefined) continue;
      const isQuoted = outerTexts.some((outer) => outer.includes(text));
      if (!isQuoted) lines.add(labelled(cause, text));
      visit(cause, isQuoted ? outerTexts : [...outerTexts, text]);
    }
  };
  visit(root, [rootText]);
  return [...lines];
}

function directCauses(error: unknown): readonly unknown[] {
  if (!(error instanceof Error)) return [];
  const isAggregate = error instanceof AggregateError && Array.isArray(error.errors);
  return isAggregate ? [...error.errors, error.cause] : [error.cause];
}

/** Node's AggregateError for a name with several addresses has no message, so its name is used. */
function textOf(thrown: unknown): string | undefined {
  if (thrown instanceof Error) return String(thrown.message || thrown.name);
  return typeof thrown === "string" || typeof thrown === "number" ? String(thrown) : undefined;
}

/** Adds an error's name and system code, unless they say nothing new. */
function labelled(error: unknown, text: string): string {
  if (!(error instanceof Error)) return text;
  const name = error.name === "Error" || error.name === text ? "" : `${error.name}: `;
  const code = systemCode(error);
  return code === undefined || text.includes(code) ? `${name}${text}` : `${name}${text} (${code})`;
}

function framesOf(thrown: unknown): string[] {
  if (!(thrown instanceof Error) || typeof thrown.stack !== "string") return [];
  // The stack begins with the message, whose lines could look like frames.
  const lines = thrown.stack.replace(thrown.message, "").split("\n");
  return lines.filter((line) => line.startsWith("    at ")).map((line) => line.trim());
}

function safeLine(text: string): string {
  let line = text.slice(0, MAX_SEARCHED_LENGTH);
  for (const [secret, replacement] of SECRETS) line = line.replace(secret, replacement);
  const isCut = line.length > MAX_LINE_LENGTH || text.length > MAX_SEARCHED_LENGTH;
  return escapeControls(isCut ? `${line.slice(0, MAX_LINE_LENGTH)}…` : line);
}
