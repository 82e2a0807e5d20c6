import type { HealthView } from "./health.ts";

const STARTING: HealthView = {
  problems: () => ["starting"],
  warnings: () => [],
  metricsPage: async () => "",
};

/** Merges the health views of several services. Every line and metric series names its service. */
export class SharedHealth implements HealthView {
  readonly #views: Map<string, HealthView>;

  /** Each service is reported as starting until it registers a view. */
  constructor(services: readonly string[]) {
    this.#views = new Map(services.map((service) => [service, STARTING]));
  }

  /** Sets a service's current view. Without a view, the service is reported as starting. */
  register(service: string, view: HealthView = STARTING): void {
    this.#views.set(service, view);
  }

  problems(): readonly string[] {
    return this.#lines((view) => view.problems());
  }

  warnings(): readonly string[] {
    return this.#lines((view) => view.warnings());
  }

  async metricsPage(): Promise<string> {
    const pages = [...this.#views].map(
      async ([service, view]) => [service, await view.metricsPage()] as const,
    );
    return mergePages(await Promise.all(pages));
  }

  #lines(read: (view: HealthView) => readonly string[]): string[] {
    return [...this.#views].flatMap(([service, view]) =>
      read(view).map((line) => `${service}: ${line}`),
    );
  }
}

/** Merges metrics pages. Prometheus requires all series of a metric under one HELP/TYPE header. */
function mergePages(pages: readonly (readonly [service: string, page: string])[]): string {
  const metrics = new Map<string, string[]>();
  for (const [service, page] of pages) {
    for (const metric of page.split(/^(?=# HELP )/m)) {
      const lines = metric.split("\n").filter((line) => line !== "");
      const head = lines.filter((line) => line.startsWith("#")).join("\n");
      const series = metrics.get(head) ?? [];
      metrics.set(head, series);
      series.push(
        ...lines
          .filter((line) => !line.startsWith("#"))
          .map((line) => addServiceLabel(line, service)),
      );
    }
  }
  return [...metrics].map(([head, series]) => `${[head, ...series].join("\n")}\n`).join("");
}

function addServiceLabel(series: string, service: string): string {
  const label = `service="${service}"`;
  return series.replace(/^([\w:]+)\{/, `$1{${label},`).replace(/^([\w:]+) /, `$1{${label}} `);
}
