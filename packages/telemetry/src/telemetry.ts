import { resourceFromAttributes } from "@opentelemetry/resources";
import { type IMetricReader, PeriodicExportingMetricReader } from "@opentelemetry/sdk-metrics";
import {
  type CountEffect,
  type GaugeEffect,
  type LogEffect,
  type ObserveEffect,
  parseTrace,
  type SpanEffect,
  sampledTrace,
} from "@ringwall/actor";
import type { DestinationStream, Logger } from "pino";
import { createLogger, LOG_LEVELS, type LogLevel, traceFields } from "./log.ts";
import { Metrics } from "./metrics.ts";
import { readOtelSettings, withEnvironment } from "./otel-settings.ts";
import { Spans } from "./spans.ts";

/** The reducer effects that telemetry performs. */
export type TelemetryEffect = SpanEffect | LogEffect | CountEffect | GaugeEffect | ObserveEffect;

/** Options of telemetry. */
export interface TelemetryOptions {
  /** Service name, for example "registrar". */
  readonly service: string;
  /** Id of this instance. */
  readonly instance: string;
  /** Process environment: `OTEL_*` and `RINGWALL_LOG_LEVEL` (default info) are read. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Where log lines go; default standard output. */
  readonly logDestination?: DestinationStream;
  /** Receives a warning for each invalid `OTEL_*` variable; default the log. */
  readonly warn?: (message: string) => void;
}

/** Logs, metrics and traces of one service. */
export interface Telemetry {
  readonly log: Logger;
  readonly metrics: Metrics;
  /** True if spans are exported. */
  readonly tracing: boolean;
  /** Sampling ratio for traces that start in this process. 0 if export is off. */
  readonly traceRatio: number;
  /**
   * Returns a W3C traceparent for new work, as a child of `parent` if that is valid. Returns
   * undefined if the work is not sampled.
   */
  startTrace(parent?: string): string | undefined;
  /** Performs a telemetry effect; never throws for what a reducer put into it. */
  perform(effect: TelemetryEffect): void;
  /** Flushes pending exports and shuts down. */
  shutdown(): Promise<void>;
}

/**
 * Sets up pino and OpenTelemetry. Metrics are always collected for Prometheus. OTLP export over
 * HTTP is enabled, and its exporters are loaded, only if `OTEL_EXPORTER_OTLP_ENDPOINT` or the
 * signal's own endpoint is set. `OTEL_SDK_DISABLED=true` or `OTEL_{TRACES,METRICS}_EXPORTER=none`
 * disables it. `OTEL_TRACES_SAMPLER` controls sampling. An invalid `OTEL_*` variable causes a
 * warning and falls back to its default.
 */
export async function startTelemetry(options: TelemetryOptions): Promise<Telemetry> {
  const { service, instance, environment } = options;
  const log = createLogger(
    { service, instance },
    logLevel(environment.RINGWALL_LOG_LEVEL),
    options.logDestination,
  );
  const { warn = (message: string) => log.warn({}, message) } = options;
  const settings = withEnvironment(environment, warn, readOtelSettings);
  const resource = resourceFromAttributes({
    "service.namespace": "ringwall",
    "service.name": `ringwall-${service}`,
    "service.instance.id": instance,
    ...settings.resource.attributes,
    ...(settings.serviceName === undefined ? {} : { "service.name": settings.serviceName }),
  });
  const readers: IMetricReader[] = [];
  if (settings.exportsMetrics) {
    const { OTLPMetricExporter } = await import("@opentelemetry/exporter-metrics-otlp-proto");
    readers.push(
      new PeriodicExportingMetricReader({
        exporter: withEnvironment(environment, warn, () => new OTLPMetricExporter()),
        exportIntervalMillis: settings.metricIntervalMs,
        exportTimeoutMillis: Math.min(settings.metricIntervalMs, 5000),
      }),
    );
  }
  let spans: Spans | undefined;
  if (settings.exportsTraces) {
    const [{ OTLPTraceExporter }, { BatchSpanProcessor }] = await Promise.all([
      import("@opentelemetry/exporter-trace-otlp-proto"),
      import("@opentelemetry/sdk-trace"),
    ]);
    const exporter = withEnvironment(environment, warn, () => new OTLPTraceExporter());
    spans = new Spans(resource, new BatchSpanProcessor({ exporter, ...settings.batch }));
  }
  const ratio = spans === undefined ? 0 : settings.traceRatio;
  const metrics = new Metrics(resource, readers);
  metrics.initCounters(service);
  return new RunningTelemetry(log, metrics, spans, ratio);
}

class RunningTelemetry implements Telemetry {
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly traceRatio: number;
  readonly #spans: Spans | undefined;

  constructor(log: Logger, metrics: Metrics, spans: Spans | undefined, ratio: number) {
    this.traceRatio = ratio;
    this.log = log;
    this.metrics = metrics;
    this.#spans = spans;
  }

  get tracing(): boolean {
    return this.#spans !== undefined;
  }

  startTrace(parent?: string): string | undefined {
    const known = parent === undefined ? undefined : parseTrace(parent);
    return this.tracing ? sampledTrace(known && parent, this.traceRatio, Math.random) : undefined;
  }

  perform(effect: TelemetryEffect): void {
    switch (effect.kind) {
      case "log":
        this.log[effect.level]({ ...effect.fields, ...traceFields(effect.trace) }, effect.message);
        return;
      case "span":
        this.#spans?.record(effect);
        return;
      case "count":
        this.metrics.count(effect);
        return;
      case "gauge":
        this.metrics.gauge(effect);
        return;
      case "observe":
        this.metrics.observe(effect);
        return;
      default:
        effect satisfies never;
    }
  }

  async shutdown(): Promise<void> {
    const ends = await Promise.allSettled([this.metrics.shutdown(), this.#spans?.shutdown()]);
    for (const end of ends) {
      if (end.status === "rejected") {
        this.log.warn({ reason: String(end.reason) }, "telemetry was not exported completely");
      }
    }
  }
}

function logLevel(text: string | undefined): LogLevel {
  const level = LOG_LEVELS.find((each) => each === (text ?? "info"));
  if (level === undefined) {
    throw new RangeError(
      `RINGWALL_LOG_LEVEL is "${text}"; it must be one of ${LOG_LEVELS.join(", ")}`,
    );
  }
  return level;
}
