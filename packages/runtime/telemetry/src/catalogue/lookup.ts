import { AGENT_METRICS } from "./agent-metrics.ts";
import { FLOW_METRICS } from "./flow-metrics.ts";
import { GATEWAY_METRICS } from "./gateway-metrics.ts";
import { KEEPER_METRICS } from "./keeper-metrics.ts";
import { type MetricDescription, PROCESSES, type ProcessName } from "./metric.ts";
import { REGISTRAR_METRICS } from "./registrar-metrics.ts";
import { RENDERER_METRICS } from "./renderer-metrics.ts";
import { CONFIG_METRICS, HELD_METRIC, SERVICE_METRICS, SLOT_METRICS } from "./service-metrics.ts";

/** A counter with more label combinations than this is not initialized to 0. */
export const ZEROED_SERIES_LIMIT = 32;

const BY_PROCESS: Readonly<Record<ProcessName, readonly MetricDescription[]>> = {
  registrar: [...SERVICE_METRICS, ...SLOT_METRICS, ...REGISTRAR_METRICS],
  renderer: [
    ...SERVICE_METRICS,
    ...SLOT_METRICS,
    HELD_METRIC,
    ...CONFIG_METRICS,
    ...RENDERER_METRICS,
  ],
  "version-keeper": [
    ...SERVICE_METRICS,
    ...SLOT_METRICS,
    HELD_METRIC,
    ...CONFIG_METRICS,
    ...KEEPER_METRICS,
  ],
  "agent-gateway": [...SERVICE_METRICS, HELD_METRIC, ...GATEWAY_METRICS],
  "flow-keeper": [...SERVICE_METRICS, ...SLOT_METRICS, ...CONFIG_METRICS, ...FLOW_METRICS],
  agent: AGENT_METRICS,
};

const BY_NAME = new Map(
  PROCESSES.flatMap((process) => BY_PROCESS[process].map((metric) => [metric.name, metric])),
);

/** Returns a process's metrics, or an empty list for an unknown process. */
export function metricsOf(process: string): readonly MetricDescription[] {
  const known = PROCESSES.find((each) => each === process);
  return known === undefined ? [] : BY_PROCESS[known];
}

/** Every metric once, in byte order of the names. */
export function allMetrics(): readonly MetricDescription[] {
  return [...BY_NAME.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Looks up a metric by name. Returns undefined if it is not in the catalogue. */
export function describeMetric(name: string): MetricDescription | undefined {
  return BY_NAME.get(name);
}

/**
 * Returns the label sets for which a counter is initialized to 0, so that queries see its first
 * increment. That is every combination, or none if there are more than `ZEROED_SERIES_LIMIT`.
 */
export function zeroSeries({ kind, labels }: MetricDescription): readonly Record<string, string>[] {
  if (kind !== "counter") return [];
  let series: Record<string, string>[] = [{}];
  for (const [label, values] of Object.entries(labels)) {
    series = series.flatMap((each) => values.map((value) => ({ ...each, [label]: value })));
  }
  return series.length <= ZEROED_SERIES_LIMIT ? series : [];
}
