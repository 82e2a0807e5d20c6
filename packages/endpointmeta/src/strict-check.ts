import type { PortClass } from "@ringwall/wire";
import {
  type Annotations,
  DEFAULT_PORT,
  METADATA_PREFIX,
  PORT_ANNOTATION,
  PORTS_ANNOTATION,
  PROTOCOL_ANNOTATION,
  port,
  protocol,
  WEIGHT_ANNOTATION,
  weight,
} from "./annotations.ts";
import { CHECK_OPTIONS, checkTiming, HIDDEN_VALUE, isCheckOption } from "./check-options.ts";
import { EndpointError, quote } from "./errors.ts";
import { CHECK_ANNOTATION, healthCheck } from "./health-check.ts";
import { portClassName } from "./port-class.ts";
import { type PortEntry, portEntries } from "./port-entries.ts";
import { PORT_SUFFIXES, suffixClass } from "./port-protocols.ts";
import { DEFAULT_RESERVED_PORTS } from "./reserved-ports.ts";
import { SERVICE_PORTS_ANNOTATION, servicePorts } from "./service-ports.ts";

/** Stable codes of the strict check. */
export type ProblemCode =
  | "protocol"
  | "port"
  | "ports-entry"
  | "port-protocol-suffix"
  | "weight"
  | "service-ports"
  | "check"
  | "port-zero"
  | "port-conflict"
  | "primary-retyped"
  | "port-reserved"
  | "unknown-annotation";

/** One problem of a workload's annotations. */
export interface Problem {
  readonly code: ProblemCode;
  /** Annotation concerned. */
  readonly annotation: string;
  /** Entry of the ports annotation, trimmed; empty for the others. */
  readonly entry: string;
  /** Offending value. */
  readonly value: string;
  /** What is wrong and what to write instead. */
  readonly message: string;
}

/** Options of `strictCheck`. */
export interface StrictOptions {
  /** Ports reserved for the mesh. Default: 18001, 18008, 18081 and 18082. */
  readonly reservedPorts?: readonly number[];
}

/** The known annotations, by their prefix. */
const KNOWN: ReadonlyMap<string, readonly string[]> = new Map([
  [
    "endpoint.aether.io/",
    [PORT_ANNOTATION, PORTS_ANNOTATION, PROTOCOL_ANNOTATION, WEIGHT_ANNOTATION],
  ],
  ["endpoint.ringwall.io/", [CHECK_ANNOTATION, SERVICE_PORTS_ANNOTATION]],
]);

/** The codes of the annotations that are parsed as a whole. */
const WHOLE_CODES = ["protocol", "port", "weight", "service-ports", "check"] as const;

/**
 * Lints a workload's annotations and returns every problem, including those that `readRow`
 * tolerates. The order is protocol, port, each entry of ports, weight, service ports, check, then
 * other annotations by key.
 * - `protocol`, `port`, `ports-entry`, `port-protocol-suffix`, `weight`, `service-ports`, `check`: the
 *   value does not parse; `check` also covers the check's options, and those without a check;
 * - `port-zero`: port 0, which nothing can serve;
 * - `port-reserved`: a port reserved for the mesh, reported once per annotation;
 * - `port-conflict`: an entry gives a port a different class than an earlier entry;
 * - `primary-retyped`: an entry gives the primary port a different class than the protocol
 *   annotation, reported once per class;
 * - `unknown-annotation`: an unknown key under `endpoint.aether.io/` or `endpoint.ringwall.io/`, or an
 *   empty metadata key.
 *
 * Checks that depend on an unparsable annotation are skipped.
 */
export function strictCheck(annotations: Annotations, options: StrictOptions = {}): Problem[] {
  const reserved = new Set(options.reservedPorts ?? DEFAULT_RESERVED_PORTS);
  const problems: Problem[] = [];
  const own = collect(problems, () => protocol(annotations));
  const primary = collect(problems, () => port(annotations));
  if (primary !== undefined) checkPrimary(problems, primary, annotations, reserved);
  const entries = new EntryCheck(problems, own, primary, reserved);
  for (const entry of portEntries(annotations?.[PORTS_ANNOTATION])) entries.check(entry);
  collect(problems, () => weight(annotations));
  collect(problems, () => servicePorts(annotations));
  collect(problems, () => healthCheck(annotations));
  checkTiming(annotations, (error) => problems.push(problemOf(error)));
  problems.push(...unusedOptions(annotations), ...unknownAnnotations(annotations));
  return problems;
}

function collect<T>(problems: Problem[], read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof EndpointError)) throw error;
    problems.push(problemOf(error));
    return undefined;
  }
}

function problemOf(error: EndpointError): Problem {
  const { subject, value, message } = error;
  const code = WHOLE_CODES.find((each) => each === error.code);
  if (code === undefined) throw error;
  return { code, annotation: subject, entry: "", value, message };
}

function unusedOptions(annotations: Annotations): Problem[] {
  if (annotations?.[CHECK_ANNOTATION] !== undefined) return [];
  return CHECK_OPTIONS.filter((key) => annotations?.[key] !== undefined).map((annotation) => {
    const message = `${annotation} has no effect; add ${CHECK_ANNOTATION}`;
    return { code: "check", annotation, entry: "", value: HIDDEN_VALUE, message };
  });
}

function checkPrimary(
  problems: Problem[],
  primary: number,
  annotations: Annotations,
  reserved: ReadonlySet<number>,
): void {
  const value = annotations?.[PORT_ANNOTATION] ?? String(DEFAULT_PORT);
  const at = { annotation: PORT_ANNOTATION, entry: "", value };
  if (primary === 0)
    problems.push({ code: "port-zero", ...at, message: zeroMessage("primary port") });
  if (reserved.has(primary)) {
    problems.push({ code: "port-reserved", ...at, message: reservedMessage(primary) });
  }
}

/** Checks the entries of one ports list, each against the entries before it. */
class EntryCheck {
  readonly #problems: Problem[];
  readonly #own: PortClass | undefined;
  readonly #primary: number | undefined;
  readonly #reserved: ReadonlySet<number>;
  readonly #classes = new Map<number, PortClass>();
  readonly #reported = new Set<string>();

  constructor(
    problems: Problem[],
    own: PortClass | undefined,
    primary: number | undefined,
    reserved: ReadonlySet<number>,
  ) {
    this.#problems = problems;
    this.#own = own;
    this.#primary = primary;
    this.#reserved = reserved;
  }

  check(entry: PortEntry): void {
    if (entry.port === undefined) {
      const message = `${quote(entry.number)} is not a port; write a number from 1 to 65535`;
      this.#report("ports-entry", entry, entry.number, message);
    } else {
      this.#checkNumber(entry, entry.port);
    }
    const named = entry.suffix === "" ? this.#own : suffixClass(entry.suffix);
    if (named === undefined && entry.suffix !== "") {
      const message = `${quote(entry.suffix)} is not a known protocol; write one of ${PORT_SUFFIXES.join(", ")}`;
      this.#report("port-protocol-suffix", entry, entry.suffix, message);
    }
    if (named !== undefined && entry.port !== undefined) this.#checkClass(entry, entry.port, named);
  }

  #checkNumber(entry: PortEntry, number: number): void {
    if (number === 0) this.#reportOnce("port-zero", number, entry, zeroMessage("listed port"));
    if (this.#reserved.has(number)) {
      this.#reportOnce("port-reserved", number, entry, reservedMessage(number));
    }
  }

  #checkClass(entry: PortEntry, number: number, named: PortClass): void {
    const before = this.#classes.get(number);
    this.#classes.set(number, named);
    if (before !== undefined && before !== named) {
      const message =
        `port ${number} was ${portClassName(before)} and is now ${portClassName(named)}; ` +
        "the last entry wins, keep one";
      this.#report("port-conflict", entry, entry.suffix, message);
    }
    if (number !== this.#primary || this.#own === undefined || named === this.#own) return;
    const key = `primary-retyped ${named}`;
    if (this.#reported.has(key)) return;
    this.#reported.add(key);
    const message =
      `the primary port ${number} becomes ${portClassName(named)} although the workload's protocol ` +
      `is ${portClassName(this.#own)}; set ${PROTOCOL_ANNOTATION} instead`;
    this.#report("primary-retyped", entry, entry.suffix, message);
  }

  #reportOnce(code: ProblemCode, number: number, entry: PortEntry, message: string): void {
    const key = `${code} ${number}`;
    if (this.#reported.has(key)) return;
    this.#reported.add(key);
    this.#report(code, entry, entry.number, message);
  }

  #report(code: ProblemCode, entry: PortEntry, value: string, message: string): void {
    this.#problems.push({ code, annotation: PORTS_ANNOTATION, entry: entry.text, value, message });
  }
}

function unknownAnnotations(annotations: Annotations): Problem[] {
  return Object.entries(annotations ?? {})
    .flatMap(([annotation, given]): Problem[] => {
      const value = isCheckOption(annotation) ? HIDDEN_VALUE : given;
      const instead = alternativesTo(annotation);
      if (instead.length === 0) return [];
      const message = `unknown annotation ${quote(annotation)}; use ${instead.join(", ")}`;
      return [{ code: "unknown-annotation", annotation, entry: "", value, message }];
    })
    .sort((a, b) => (a.annotation < b.annotation ? -1 : 1));
}

/** Returns what to write instead of an unknown key. Empty if it is known, or another program's. */
function alternativesTo(key: string): readonly string[] {
  if (key === METADATA_PREFIX) return [`${METADATA_PREFIX}<key>`];
  const cut = key.indexOf("/") + 1;
  if (CHECK_OPTIONS.includes(key)) return [];
  if (isCheckOption(key)) {
    const short = CHECK_OPTIONS.map((each) => each.slice(each.indexOf("/") + 1));
    return [CHECK_ANNOTATION, ...short];
  }
  const siblings = KNOWN.get(key.slice(0, cut)) ?? [];
  if (siblings.length === 0 || siblings.includes(key)) return [];
  const namesakes = [...KNOWN.values()].flat().filter((each) => each.endsWith(key.slice(cut - 1)));
  return namesakes.length > 0 ? namesakes : siblings;
}

function zeroMessage(what: string): string {
  return `the ${what} is 0; write a number from 1 to 65535`;
}

function reservedMessage(number: number): string {
  return `port ${number} is reserved for the mesh; use another port`;
}
