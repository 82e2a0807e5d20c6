import type { Counter, Gauge, Histogram, Meter } from "@opentelemetry/api";
import { PrometheusExporter, PrometheusSerializer } from "@opentelemetry/exporter-prometheus";
import type { Resource } from "@opentelemetry/resources";
import { type IMetricReader, MeterProvider } from "@opentelemetry/sdk-metrics";
import type { CountEffect, GaugeEffect, ObserveEffect } from "@ringwall/actor";
import { describeMetric, metricsOf, zeroSeries } from "./catalogue/index.ts";

/** Maximum metric names per process. The names are a fixed set, so exceeding this is a bug. */
export const METRIC_NAMES_LIMIT = 256;

const SECONDS = [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5];
const BUCKETS: readonly { readonly suffix: string; readonly boundaries: number[] }[] = [
  { suffix: "_seconds", boundaries: [...SECONDS, 5, 10, 30, 60] },
  {
    suffix: "_bytes",
    boundaries: [256, 1024, 4096, 16_384, 65_536, 262_144, 1_048_576, 33_554_432],
  },
  { suffix: "", boundaries: [1, 2, 5, 10, 50, 100, 500, 1000, 5000, 10_000, 100_000] },
];

/** A registry of counters, gauges and histograms, exposed to Prometheus and optional readers. */
export class Metrics {
  readonly #page = new PrometheusExporter({ preventServerStart: true });
  readonly #serializer = new PrometheusSerializer("", false, undefined, true, true);
  readonly #provider: MeterProvider;
  readonly #meter: Meter;
  readonly #counters = new Map<string, Counter>();
  readonly #gauges = new Map<string, Gauge>();
  readonly #histograms = new Map<string, Histogram>();

  constructor(resource: Resource, readers: readonly IMetricReader[] = []) {
    this.#provider = new MeterProvider({ resource, readers: [this.#page, ...readers] });
    this.#meter = this.#provider.getMeter("ringwall");
  }

  /** Initializes a process's counters to 0, so that queries see their first increment. */
  initCounters(process: string): void {
    for (const metric of metricsOf(process)) {
      for (const labels of zeroSeries(metric)) this.count({ name: metric.name, by: 0, labels });
    }
  }

  /** Adds to a counter; adding 0 makes the series visible. */
  count(effect: Omit<CountEffect, "kind">): void {
    const counter = this.#instrument(this.#counters, effect.name, (name) =>
      // The Prometheus serializer appends "_total" to counter names.
      this.#meter.createCounter(name.replace(/_total$/, ""), descriptionOption(name)),
    );
    counter.add(effect.by ?? 1, effect.labels);
  }

  /** Sets a gauge. */
  gauge(effect: Omit<GaugeEffect, "kind">): void {
    const gauge = this.#instrument(this.#gauges, effect.name, (name) =>
      this.#meter.createGauge(name, descriptionOption(name)),
    );
    gauge.record(effect.value, effect.labels);
  }

  /** Records a value of a histogram, whose buckets follow from the unit in its name. */
  observe(effect: Omit<ObserveEffect, "kind">): void {
    const histogram = this.#instrument(this.#histograms, effect.name, (name) => {
      const boundaries = BUCKETS.find(({ suffix }) => name.endsWith(suffix))?.boundaries ?? [];
      return this.#meter.createHistogram(name, {
        ...descriptionOption(name),
        advice: { explicitBucketBoundaries: boundaries },
      });
    });
    histogram.record(effect.value, effect.labels);
  }

  /** Calls `update` before each scrape and each export, so that no timer has to keep its metrics current. */
  beforeCollection(update: () => void | Promise<void>): void {
    // The SDK awaits the callbacks of observable instruments first. One that observes nothing has no series.
    this.#meter.createObservableGauge("before_collection").addCallback(update);
  }

  /** Returns the current values in the Prometheus text format. */
  async page(): Promise<string> {
    const { resourceMetrics } = await this.#page.collect();
    return this.#serializer.serialize(resourceMetrics);
  }

  /** Flushes pending exports and shuts down. */
  async shutdown(): Promise<void> {
    await this.#provider.shutdown();
  }

  #instrument<T>(known: Map<string, T>, name: string, create: (name: string) => T): T {
    let instrument = known.get(name);
    if (instrument === undefined) {
      const names = this.#counters.size + this.#gauges.size + this.#histograms.size;
      if (names >= METRIC_NAMES_LIMIT) {
        throw new RangeError(
          `cannot add metric "${name}": the limit is ${METRIC_NAMES_LIMIT} names`,
        );
      }
      instrument = create(name);
      known.set(name, instrument);
    }
    return instrument;
  }
}

function descriptionOption(name: string): { description?: string } {
  const metric = describeMetric(name);
  return metric === undefined ? {} : { description: metric.help };
}
