// Reads the --json output of each command as a prediction for single connections.
import type { ConnectionChange } from "@ringwall/analysis";
import { countCoveringChanges } from "@ringwall/analysis/testing";
import { containsCidr, parseProtocol } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { type Document, OUTSIDER, TARGETS, type Target, targetText } from "./draw.ts";

/** A source address and a destination workload. */
export interface Path {
  /** The machine that has the source address. */
  readonly from: string;
  readonly source: string;
  readonly to: string;
}

/** Says whether a connection passes; undefined if the command's output does not tell. */
export type Prediction = (path: Path, target: Target) => boolean | undefined;

/** Runs the CLI with --json and returns its document. */
export type ReadJson = <Result>(...args: readonly string[]) => Promise<Result>;

interface Explanation {
  readonly allowed: boolean;
  readonly mode: string;
  readonly addresses: readonly string[];
  readonly uncovered: readonly string[];
}

interface PortRangeJson {
  readonly protocol: string;
  readonly start: number;
  readonly end: number;
}

interface ExemptJson {
  readonly target: string;
  readonly peer?: string;
  readonly workloads: readonly string[];
}

interface Matrix {
  readonly callers: readonly { readonly key: string; readonly cidrs?: readonly string[] }[];
  readonly called: readonly {
    readonly key: string;
    readonly enforced: number;
    readonly alwaysAccept: readonly ExemptJson[];
    readonly fallback: readonly ExemptJson[];
  }[];
  readonly cells: readonly (readonly {
    readonly ports: readonly (PortRangeJson & { readonly partly: number })[];
  }[])[];
}

interface ChangeJson extends Omit<ConnectionChange, "connections"> {
  readonly connections: readonly {
    readonly callers: ConnectionChange["connections"][number]["callers"];
    readonly ports: readonly PortRangeJson[];
  }[];
}

/** The `connections` of `plan --flows --json`. */
export interface PlannedConnections {
  readonly opens: readonly ChangeJson[];
  readonly closes: readonly ChangeJson[];
  readonly alwaysAccept: readonly ExemptJson[];
}

/** Runs `explain` for every caller, destination and target. */
export async function byExplain(read: ReadJson, paths: readonly Path[]): Promise<Prediction> {
  const argsOf = ({ from, source, to }: Path, target: Target) => [
    from === OUTSIDER ? source : from,
    to,
    targetText(target),
  ];
  const answers = new Map<string, Explanation>();
  for (const path of paths) {
    const asked = TARGETS.map((target) => argsOf(path, target));
    await Promise.all(
      asked
        .filter((args) => !answers.has(args.join()))
        .map(async (args) => answers.set(args.join(), await read("explain", ...args))),
    );
  }
  return (path, target) => {
    const answer = answers.get(argsOf(path, target).join());
    const route = hostRoute(path.source);
    if (answer?.addresses.includes(route) !== true) {
      throw new Error(`explain does not know that ${path.from} has ${path.source}`);
    }
    return answer.allowed && (answer.mode !== "enforced" || !answer.uncovered.includes(route));
  };
}

/** One connection test for each path, which expects every target to be allowed, or denied. */
export function testsOf(paths: readonly Path[], expected: "allowed" | "denied"): Document {
  const targets = TARGETS.map(targetText);
  const tests = paths.map(({ source, to }) => ({
    from: hostRoute(source),
    to,
    [expected]: targets,
  }));
  return { kind: "ConnectionTests", name: expected, tests };
}

/** Reads the failures of `testsOf(paths, expected)`. Tests assume that the destination is enforced. */
export function byTests(
  failed: readonly { readonly path: string }[],
  paths: readonly Path[],
  expected: "allowed" | "denied",
  enforced: readonly string[],
): Prediction {
  const failures = new Set(failed.map(({ path }) => path));
  return (path, target) => {
    if (!enforced.includes(path.to)) return undefined;
    const check = `tests[${paths.indexOf(path)}].${expected}[${indexOf(target)}]`;
    return failures.has(check) === (expected === "denied");
  };
}

/** Runs `matrix` for single workloads. A cell that holds "in part" names no address. */
export async function byMatrix(read: ReadJson): Promise<Prediction> {
  const { callers, called, cells } = await read<Matrix>("matrix", "--group-by", "id");
  return ({ from, source, to }, target) => {
    const column = called.findIndex(({ key }) => key === to);
    const { enforced, alwaysAccept = [], fallback = [] } = called[column] ?? {};
    if (enforced === 0 || exempts([...alwaysAccept, ...fallback], source, target)) return true;
    const rows = callers.flatMap(({ key, cidrs = [] }, row) =>
      (from === OUTSIDER ? cidrs.some((cidr) => containsCidr(cidr, source)) : key === from)
        ? [row]
        : [],
    );
    const ranges = rows
      .flatMap((row) => cells[row]?.[column]?.ports ?? [])
      .filter(({ protocol }) => protocol === target.protocol)
      .filter(({ start, end }) => start <= target.port && target.port <= end);
    if (ranges.length === 0) return false;
    return ranges.some(({ partly }) => partly === 0) ? true : undefined;
  };
}

/**
 * Predicts one side of a plan from the other: a connection differs exactly if the plan lists it. A
 * connection that the plan opens must be closed before it, and the reverse.
 */
export function byPlan(
  { opens, closes, alwaysAccept }: PlannedConnections,
  side: "before" | "after",
  otherSide: Prediction,
): Prediction {
  return (path, target) => {
    const { from, source, to } = path;
    const own = alwaysAccept.filter(({ workloads }) => workloads.includes(to));
    if (exempts(own, source, target)) return true;
    const probe = { from: source, to, protocol: protocolOf(target.protocol), port: target.port };
    const lists = (changes: readonly ChangeJson[]) =>
      countCoveringChanges(changes.map(parseChange), probe, from !== OUTSIDER) > 0;
    if (lists(opens)) return side === "after";
    if (lists(closes)) return side === "before";
    return otherSide(path, target);
  };
}

function exempts(entries: readonly ExemptJson[], source: string, target: Target): boolean {
  return entries.some(
    ({ target: text, peer }) =>
      text === targetText(target) && (peer === undefined || containsCidr(peer, source)),
  );
}

function parseChange(change: ChangeJson): ConnectionChange {
  const connections = change.connections.map(({ callers, ports }) => ({
    callers,
    ports: ports.map((range) => ({ ...range, protocol: protocolOf(range.protocol) })),
  }));
  return { ...change, connections };
}

function protocolOf(name: string): Protocol {
  return parseProtocol(name) ?? Protocol.UNSPECIFIED;
}

function indexOf(target: Target): number {
  return TARGETS.findIndex((each) => targetText(each) === targetText(target));
}

function hostRoute(address: string): string {
  return `${address}/${address.includes(":") ? 128 : 32}`;
}
