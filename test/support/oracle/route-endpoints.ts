/** Which endpoints a route uses, written straight from docs/reference/routes.md. */
import type { CheckSpec, PublishedPortSpec, RowSpec, WorkloadSpec } from "@ringwall/policy";
import type { SplitPort } from "@ringwall/routes";
import { byBytes } from "./inventory.ts";

/** One port of one address of one workload, as a candidate of one split. */
export interface Candidate {
  readonly split: string;
  /** 0 in a weighted split, and higher with each fallback. */
  readonly level: number;
  readonly workload: string;
  /** Such as `tcp/80`. */
  readonly dialled: string;
  readonly family: 4 | 6;
  readonly weight: number;
  readonly health: "healthy" | "flapping" | "stopped" | "silent" | "failing" | "expired";
  readonly check: CheckSpec | undefined;
  /** Its `health` is then healthy. */
  readonly isTerminating: boolean;
  /** Set if it counts as healthy, although its agent has stopped. */
  readonly isRestarting?: true;
  readonly text: string;
}

interface Split {
  readonly key: string;
  readonly weight: number;
  readonly level: number;
  readonly port?: SplitPort | undefined;
}

/** What a route's document says about failures. */
export interface Options {
  readonly hasFallback: boolean;
  readonly refuseFailing: boolean;
  readonly resetConnections: boolean;
  readonly singleEndpoint?: boolean;
  /** The checks of the route's workloads, also drained ones, by split and id. Absent for a followed route. */
  readonly checks?: ReadonlyMap<string, CheckSpec>;
}

/**
 * Returns the candidates at one address of a row. `listed` is the address as the workload has it. With
 * `published`, callers dial that port at `address`, which is the host's.
 */
export function candidatesAt(
  { key: split, level, port: limit }: Split,
  workload: WorkloadSpec,
  row: RowSpec,
  {
    listed,
    address,
    published,
  }: { readonly listed: string; readonly address: string; readonly published?: PublishedPortSpec },
): Candidate[] {
  const { id, presence, mayReturn, silence } = workload;
  const passing = row.passing ?? workload.passing;
  const isTerminating = row.isTerminating === true && presence !== "expired";
  if ((row.isDrained || presence === "draining") && !isTerminating) return [];
  if (row.weight === 0 || (presence === "expired" && !mayReturn)) return [];
  const check = checkOf(workload, row);
  let health: Candidate["health"] = check?.isFlapping ? "flapping" : "healthy";
  if (check?.silence === "stopped") health = "stopped";
  if (presence === "stale") health = "silent";
  if (silence !== undefined) health = silence;
  if (check?.silence === "silent") health = "silent";
  if (passing !== undefined && !passing.includes(listed)) health = "failing";
  if (presence === "expired") health = "expired";
  if (isTerminating) health = "healthy";
  const targets: Record<string, number> = {};
  for (const port of [row.port, ...row.ports].filter((each) => each > 0))
    targets[`${row.portClasses[port] === 3 ? "udp" : "tcp"}/${port}`] = port;
  for (const { protocol, servicePort, port } of row.servicePorts ?? [])
    targets[`${protocol === 2 ? "udp" : "tcp"}/${servicePort}`] = port;
  const family = address.includes(":") ? 6 : 4;
  const host = family === 6 ? `[${address}]` : address;
  const served = limit ? behindBackend(limit, row, targets) : targets;
  return Object.entries(served).flatMap(([dialled, port]) => {
    const protocol = dialled.startsWith("udp") ? 2 : 1;
    if (published && (published.port !== port || published.protocol !== protocol)) return [];
    const text = dialled.replace("/", `/${host}:${published?.hostPort ?? port}@`);
    return {
      split,
      level,
      workload: id,
      dialled,
      family,
      weight: row.weight,
      health,
      check,
      isTerminating,
      text,
    };
  });
}

export function checkOf(workload: WorkloadSpec, row: RowSpec): CheckSpec | undefined {
  return row.passing ? row.check : workload.check;
}

/** A followed split leads its dialled port to wherever the backend's Service leads its own port. */
function behindBackend(
  { dialled, backend, invalid }: SplitPort,
  { backendPorts = [] }: RowSpec,
  targets: Readonly<Record<string, number>>,
): Record<string, number> {
  const name = dialled.slice(0, 3);
  const listed = backendPorts.find(
    ({ protocol, servicePort }) => protocol === (name === "udp" ? 2 : 1) && servicePort === backend,
  );
  const target = listed ? listed.port : targets[`${name}/${backend}`];
  return target && invalid === undefined ? { [dialled]: target } : {};
}

/** Returns the candidates that a call picks among, together with this one. */
export function rivalsOf(one: Candidate, all: readonly Candidate[]): Candidate[] {
  return all.filter(
    ({ split, dialled, family }) =>
      split === one.split && dialled === one.dialled && family === one.family,
  );
}

/** A terminating pod counts as healthy, unless its split has a healthy endpoint for the same port and family. */
function withoutReplaced(all: readonly Candidate[]): Candidate[] {
  return all.filter(
    (one) =>
      !one.isTerminating ||
      !rivalsOf(one, all).some(
        ({ health, isTerminating }) => health === "healthy" && !isTerminating,
      ),
  );
}

function isReplaced(one: Candidate, all: readonly Candidate[], { checks }: Options): boolean {
  const unheardMs = one.check?.unheardMs;
  if (!checks || unheardMs === undefined || !["stopped", "silent"].includes(one.health))
    return false;
  const isLater = (timeMs = 0) => timeMs > unheardMs;
  const passing = all.filter(
    ({ dialled, health, isTerminating, check }) =>
      dialled === one.dialled &&
      ["healthy", "flapping"].includes(health) &&
      !isTerminating &&
      !check?.isDoubted,
  );
  if (passing.length > 0)
    return passing.every(({ split, workload }) =>
      isLater(checks.get(`${split} ${workload}`)?.beganMs),
    );
  return [...checks.values()].some(
    ({ beganMs, endedMs }) => isLater(beganMs) || (one.health === "silent" && isLater(endedMs)),
  );
}

/** Gives each candidate the health that it counts as having. */
function graded(candidates: readonly Candidate[], options: Options): Candidate[] {
  const ignoresRestarts = options.hasFallback || options.resetConnections;
  const all = candidates.map((one): Candidate => {
    if (options.refuseFailing && isReplaced(one, candidates, options))
      return { ...one, health: "expired" };
    if (!ignoresRestarts || one.health !== "stopped") return one;
    if (isReplaced(one, candidates, options)) return { ...one, health: "silent" };
    return { ...one, health: "healthy", isRestarting: true };
  });
  return all.map((one) => {
    if (one.health !== "flapping") return one;
    const hasOther = all.some(
      ({ dialled, health, check }) =>
        dialled === one.dialled && health === "healthy" && !check?.isDoubted,
    );
    return { ...one, health: hasOther && !options.singleEndpoint ? "failing" : "healthy" };
  });
}

/** Applies the order of the fallbacks, the panic rule, and `singleEndpoint`. */
export function inUse(candidates: readonly Candidate[], options: Options): Candidate[] {
  const used = afterPanicRule(graded(withoutReplaced(candidates), options), options);
  if (!options.singleEndpoint) return used;
  const rank = ({ health, check }: Candidate) =>
    (health === "healthy" ? 0 : 2) + (check?.isDoubted ? 1 : 0);
  const best = used.filter(
    (one) => !used.some((other) => other.dialled === one.dialled && rank(other) < rank(one)),
  );
  return best.filter(
    (one) =>
      !best.some((other) => other.dialled === one.dialled && other.workload !== one.workload),
  );
}

function afterPanicRule(all: readonly Candidate[], options: Options): Candidate[] {
  const isUnheard = ({ health }: Candidate) => health === "stopped" || health === "silent";
  const count = (some: readonly Candidate[]) => new Set(some.map((each) => each.workload)).size;
  return all.filter((one) => {
    const port = all.filter(({ dialled }) => dialled === one.dialled);
    const counted = port.filter(({ health }) => health !== "expired");
    const areMostUnheard = count(port.filter(isUnheard)) > count(counted) / 2;
    const grade = (each: Candidate) => {
      if (isUnheard(each)) return areMostUnheard ? 0 : 1;
      return each.health === "healthy" ? 0 : 2;
    };
    if (grade(one) === 2 && options.refuseFailing) return false;
    const isBetter = (other: Candidate) =>
      (grade(other) - grade(one) || other.level - one.level) < 0;
    if (!port.some(isBetter)) return true;
    const healthy = port.filter(({ health }) => health === "healthy");
    const siblings = healthy.filter(({ split }) => split === one.split);
    const stays = siblings.length > 0 ? siblings : healthy;
    return one.health === "stopped" && stays.every(({ family }) => family !== one.family);
  });
}

/** Returns the families that get a virtual address. */
export function familiesOf(
  all: readonly Candidate[],
  used: readonly Candidate[],
  { hasFallback, refuseFailing }: Options,
): readonly (4 | 6)[] {
  const failsOver = hasFallback || refuseFailing;
  const counted = failsOver ? all : used;
  if (counted.length === 0) return [4];
  const waysTo = (one: Candidate) => {
    const split = counted.filter(
      (each) => each.split === one.split && each.dialled === one.dialled,
    );
    if (!failsOver) return split;
    const own = split.filter(({ workload }) => workload === one.workload);
    const passing = own.filter(({ health }) => health !== "failing");
    return passing.length > 0 ? passing : own;
  };
  const reaches = (wanted: 4 | 6) =>
    counted.every((one) => waysTo(one).some(({ family }) => family === wanted));
  return reaches(4) === reaches(6) ? [4, 6] : [reaches(4) ? 4 : 6];
}

/** Returns the rendered splits, divided by weight where their endpoints' weights differ. */
export function renderedSplits(splits: readonly Split[], used: readonly Candidate[]) {
  const texts = (some: readonly Candidate[]) =>
    [...new Set(some.map(({ text }) => text))].sort(byBytes);
  const rivals = (one: Candidate) => rivalsOf(one, used);
  const isUneven = (one: Candidate) => rivals(one).some(({ weight }) => weight !== one.weight);
  const isScaled = used.some(isUneven);
  const rendered = new Map<string, Pick<Split, "key" | "weight"> & { endpoints: string[] }>();
  for (const { key, weight, level } of splits) {
    const total = splits.reduce((sum, each) => sum + (each.level === level ? each.weight : 0), 0);
    const own = used.filter(({ split }) => split === key);
    const part = (fraction: number) => Math.max(1, Math.round(((1e9 * weight) / total) * fraction));
    if (!own.some(isUneven)) {
      rendered.set(key, { key, weight: isScaled ? part(1) : weight, endpoints: texts(own) });
      continue;
    }
    for (const one of own) {
      const having = (wanted: number) =>
        texts(rivals(one).filter((each) => each.weight === wanted));
      const weights = [...new Set(rivals(one).map((each) => each.weight))];
      const sum = weights.reduce((all, each) => all + each * having(each).length, 0);
      const endpoints = having(one.weight);
      const name = `${key}#${one.dialled}/ipv${one.family}/${one.weight}`;
      const fraction = (one.weight * endpoints.length) / sum;
      rendered.set(name, { key: name, weight: part(fraction), endpoints });
    }
  }
  return [...rendered.values()].sort((a, b) => byBytes(a.key, b.key));
}
