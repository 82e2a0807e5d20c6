/** Which endpoints a route uses, written straight from docs/policies/routes.md. */
import type { PublishedPortSpec, RowSpec, WorkloadSpec } from "@ringwall/policy";
import { byBytes } from "./inventory.ts";

/** One port of one address of one workload, as a candidate of one split. */
export interface Candidate {
  readonly split: string;
  readonly workload: string;
  /** Such as `tcp/80`. */
  readonly dialled: string;
  readonly family: 4 | 6;
  readonly weight: number;
  readonly health: "healthy" | "stopped" | "silent" | "failing" | "expired";
  readonly text: string;
}

interface Split {
  readonly key: string;
  readonly weight: number;
}

/**
 * Returns the candidates at one address of a row. `listed` is the address as the workload has it. With
 * `published`, callers dial that port at `address`, which is the host's.
 */
export function candidatesAt(
  split: string,
  workload: WorkloadSpec,
  row: RowSpec,
  {
    listed,
    address,
    published,
  }: { readonly listed: string; readonly address: string; readonly published?: PublishedPortSpec },
): Candidate[] {
  const { id, presence, mayReturn, passing, silence } = workload;
  if (row.weight === 0 || presence === "draining" || (presence === "expired" && !mayReturn))
    return [];
  let health: Candidate["health"] = silence ?? "healthy";
  if (presence === "stale") health = "silent";
  if (passing !== undefined && !passing.includes(listed)) health = "failing";
  if (presence === "expired") health = "expired";
  const targets: Record<string, number> = {};
  for (const port of [row.port, ...row.ports].filter((each) => each > 0))
    targets[`${row.portClasses[port] === 3 ? "udp" : "tcp"}/${port}`] = port;
  for (const { protocol, servicePort, port } of row.servicePorts ?? [])
    targets[`${protocol === 2 ? "udp" : "tcp"}/${servicePort}`] = port;
  const family = address.includes(":") ? 6 : 4;
  const host = family === 6 ? `[${address}]` : address;
  return Object.entries(targets).flatMap(([dialled, port]) => {
    const protocol = dialled.startsWith("udp") ? 2 : 1;
    if (published && (published.port !== port || published.protocol !== protocol)) return [];
    const text = dialled.replace("/", `/${host}:${published?.hostPort ?? port}@`);
    return { split, workload: id, dialled, family, weight: row.weight, health, text };
  });
}

/** Applies the panic rule. */
export function inUse(all: readonly Candidate[]): Candidate[] {
  return all.filter((one) => {
    const port = all.filter(({ dialled }) => dialled === one.dialled);
    const isUnheard = ({ health }: Candidate) => health === "stopped" || health === "silent";
    const count = (some: readonly Candidate[]) => new Set(some.map((each) => each.workload)).size;
    const healthy = port.filter(({ health }) => health === "healthy");
    if (healthy.length === 0) return isUnheard(one) || !port.some(isUnheard);
    if (!isUnheard(one)) return one.health === "healthy";
    const counted = port.filter(({ health }) => health !== "expired");
    if (count(port.filter(isUnheard)) > count(counted) / 2) return true;
    const siblings = healthy.filter(({ split }) => split === one.split);
    const stays = siblings.length > 0 ? siblings : healthy;
    return one.health === "stopped" && stays.every(({ family }) => family !== one.family);
  });
}

/** Returns the families that get a virtual address. */
export function familiesOf(used: readonly Candidate[]): readonly (4 | 6)[] {
  if (used.length === 0) return [4];
  const reaches = (wanted: 4 | 6) =>
    used.every((one) =>
      used.some(
        ({ split, dialled, family }) =>
          split === one.split && dialled === one.dialled && family === wanted,
      ),
    );
  return reaches(4) === reaches(6) ? [4, 6] : [reaches(4) ? 4 : 6];
}

/** Returns the rendered splits, divided by weight where their endpoints' weights differ. */
export function renderedSplits(splits: readonly Split[], used: readonly Candidate[]) {
  const texts = (some: readonly Candidate[]) =>
    [...new Set(some.map(({ text }) => text))].sort(byBytes);
  const rivals = (one: Candidate) =>
    used.filter(
      ({ split, dialled, family }) =>
        split === one.split && dialled === one.dialled && family === one.family,
    );
  const isUneven = (one: Candidate) => rivals(one).some(({ weight }) => weight !== one.weight);
  const total = splits.reduce((sum, { weight }) => sum + weight, 0);
  const isScaled = used.some(isUneven);
  const rendered = new Map<string, Split & { endpoints: string[] }>();
  for (const { key, weight } of splits) {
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
