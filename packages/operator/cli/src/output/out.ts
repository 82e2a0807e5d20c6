import { OperatorError, reportError } from "@ringwall/basics";
import { fileText } from "@ringwall/policy/paths";
import { exitCodeOf } from "../errors.ts";
import { escapeJson, escapeTerminalLine } from "./escape.ts";
import { findingLines } from "./findings.ts";
import { columnsOf, foldMessage } from "./fold-line.ts";
import { choosePaint, type Paint } from "./paint.ts";
import { type Column, renderTable } from "./table.ts";

/** The subset of a writable stream that the CLI needs. */
export interface TextSink {
  write(text: string): unknown;
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** A line of a result. One that people copy, such as YAML or a diff, is never folded. */
export type Line = string | { readonly verbatim: string };

/** Returns the lines of a text that must stay as it is. */
export function verbatim(text: string): Line[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => ({ verbatim: line }));
}

/** Streams and settings for `Out`. */
export interface OutOptions {
  readonly stdout: TextSink;
  readonly stderr: TextSink;
  readonly json: boolean;
  readonly colour: boolean;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/**
 * The CLI's output. Results go to stdout, and progress and diagnostics to stderr, so output can be
 * piped. With `--json`, stdout carries exactly one document, or one per line for streams.
 *
 * Every string is written as exactly one line, with line breaks and control characters escaped.
 * Pass several lines as an array. Only a terminal gets long lines folded, with an indent.
 */
export class Out {
  readonly json: boolean;
  /** Colours for stdout. */
  readonly paint: Paint;
  readonly #errorPaint: Paint;
  readonly #stdout: TextSink;
  readonly #stderr: TextSink;

  constructor(options: OutOptions) {
    this.json = options.json;
    this.#stdout = options.stdout;
    this.#stderr = options.stderr;
    const paintFor = (sink: TextSink) =>
      choosePaint({
        isTerminal: sink.isTTY === true,
        wanted: options.colour,
        environment: options.environment,
      });
    this.paint = paintFor(options.stdout);
    this.#errorPaint = paintFor(options.stderr);
  }

  /** True if stdout is a terminal and `--json` is off, so lines can be redrawn in place. */
  get isTerminal(): boolean {
    return this.#stdout.isTTY === true && !this.json;
  }

  /** Terminal width in columns, or Infinity without a terminal. */
  get columns(): number {
    return this.isTerminal ? columnsOf(this.#stdout) : Number.POSITIVE_INFINITY;
  }

  /** Writes the result: `value` with `--json`, otherwise the lines that `human` returns. */
  result(value: unknown, human: () => readonly Line[]): void {
    if (this.json) this.#stdout.write(`${toJson(value, 2)}\n`);
    else this.lines(human());
  }

  /** Writes one element of a stream. */
  event(value: unknown, human: () => string | readonly string[]): void {
    if (this.json) this.#stdout.write(`${toJson(value)}\n`);
    else writeLines(this.#stdout, [human()].flat());
  }

  /** Writes human-readable lines to stdout. */
  lines(lines: readonly Line[]): void {
    const { columns } = this;
    const fold = (line: Line) =>
      typeof line === "string" ? foldMessage(line, columns) : line.verbatim;
    writeLines(this.#stdout, lines.flatMap(fold));
  }

  /** Writes text as it is: a file for a pipe, or a screen whose lines have passed `escapeTerminalLine`. */
  raw(text: string): void {
    this.#stdout.write(text);
  }

  /** Formats an aligned table that fits the terminal, with a dimmed header. */
  table<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string[] {
    const [titles = "", ...rest] = renderTable(columns, rows, this.columns);
    return [this.paint.dim(titles), ...rest];
  }

  /** Writes a progress or diagnostic message to stderr. Lines in an array keep their layout. */
  note(text: string | readonly string[]): void {
    writeLines(this.#stderr, typeof text === "string" ? this.#fold(text) : text);
  }

  #fold(text: string, prefix?: string): string[] {
    return foldMessage(text, columnsOf(this.#stderr), prefix);
  }

  /** Writes a warning to stderr. */
  warn(text: string): void {
    this.note(`${this.#errorPaint.yellow("warning:")} ${text}`);
  }

  /** Prints an error and returns its exit code. */
  failure(error: unknown): number {
    if (this.json) this.#stdout.write(`${toJson(errorDocument(error), 2)}\n`);
    else if (error instanceof OperatorError) this.note(this.#expectedLines(error));
    else this.note(this.#unexpectedLines(error));
    return exitCodeOf(error);
  }

  #expectedLines({ message, details }: OperatorError): string[] {
    const paint = this.#errorPaint;
    const { findings = [], lines = [], hint } = details;
    return [
      ...findingLines(findings, paint).flatMap((line) => this.#fold(line)),
      ...this.#fold(message, `${paint.red("error:")} `),
      ...lines.flatMap((line) => this.#fold(fileText(line), "  ")),
      ...(hint === undefined ? [] : this.#fold(hint, `${paint.dim("→")} `)),
    ];
  }

  #unexpectedLines(error: unknown): string[] {
    const paint = this.#errorPaint;
    const { message, causes, frames } = reportError(error);
    return [
      ...this.#fold(message, `${paint.red("error:")} `),
      ...causes.flatMap((cause) => this.#fold(`caused by: ${cause}`, "  ")),
      ...frames.map((frame) => paint.dim(`    ${frame}`)),
    ];
  }
}

function writeLines(sink: TextSink, lines: readonly string[]): void {
  if (lines.length > 0) sink.write(`${lines.map(escapeTerminalLine).join("\n")}\n`);
}

function errorDocument(error: unknown): unknown {
  if (!(error instanceof OperatorError)) {
    const { message, causes } = reportError(error);
    const document = { code: "internal", exitCode: 1, message };
    return { error: causes.length === 0 ? document : { ...document, causes } };
  }
  const { hint, findings, data } = error.details;
  return {
    error: {
      code: error.code,
      exitCode: exitCodeOf(error),
      message: error.message,
      ...(hint === undefined ? {} : { hint }),
      ...(findings === undefined ? {} : { findings }),
      ...data,
    },
  };
}

/** Serializes to JSON. Bigints become numbers, or strings if too large; bytes become hex. */
export function toJson(value: unknown, indent?: number): string {
  return escapeJson(JSON.stringify(value, replace, indent));
}

function replace(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") {
    return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value.toString();
  }
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (value instanceof Map) return Object.fromEntries(value);
  return value;
}
