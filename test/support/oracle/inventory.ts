import type { Configuration, ModeName, SelectorSpec, WorkloadSpec } from "@ringwall/policy";

/** Labels of a workload. */
export type Labels = Readonly<Record<string, string>>;

/** A workload's labels, mode and outbounds after inventory units are applied. */
export interface Effective {
  readonly labels: Labels;
  readonly mode: ModeName;
  readonly outbounds: readonly string[];
}

/**
 * True if the labels match the selector: AND over keys, OR over values. The key `env!` negates, and
 * `env?` asks for any value. The key `*` always holds. A selector without
 * a positive term matches nothing.
 */
export function selects(selector: SelectorSpec, labels: Labels): boolean {
  const keys = Object.keys(selector);
  return (
    keys.some((key) => !key.endsWith("!")) &&
    keys.every((key) => {
      if (key === "*") return true;
      const values = selector[key] ?? [];
      const isPlain = !key.endsWith("!") && !key.endsWith("?");
      const value = labels[isPlain ? key : key.slice(0, -1)];
      const isHit =
        value !== undefined && (values.includes(value) || (!isPlain && values[0] === "*"));
      return values.length > 0 && isHit !== key.endsWith("!");
    })
  );
}

/** Compares strings by their UTF-8 bytes. */
export function byBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/**
 * Applies inventory units to a workload. Its own unit's labels win over those of selector units
 * (lowest name first), which win over the reported labels.
 */
export function effective(
  workload: WorkloadSpec,
  { inventory }: Pick<Configuration, "inventory">,
): Effective {
  const units = [...inventory].sort((a, b) => byBytes(a.name, b.name));
  const own = units.find((unit) => unit.workload === workload.id);
  const base = { ...workload.labels, ...own?.labels };
  const matching = units.filter(
    (unit) => unit.workload === undefined && selects(unit.selector ?? {}, base),
  );
  let labels: Labels = workload.labels;
  for (const unit of [...matching].reverse()) labels = { ...labels, ...unit.labels };
  labels = { ...labels, ...own?.labels };
  const strictness = { visibility: 0, simulation: 1, enforced: 2 };
  const strictest = matching
    .flatMap(({ mode }) => mode ?? [])
    .sort((a, b) => strictness[b] - strictness[a])[0];
  const mode = own?.mode ?? strictest;
  const speaking = own === undefined ? matching : [own, ...matching];
  return {
    labels,
    mode: workload.enforced ? "enforced" : (mode ?? "visibility"),
    outbounds: [
      ...new Set([...workload.outbounds, ...speaking.flatMap((unit) => unit.outbounds ?? [])]),
    ].sort(byBytes),
  };
}
