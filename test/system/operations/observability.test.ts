import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describeMetric, type MetricDescription } from "@ringwall/telemetry";
import { ALERT_EVENTS } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { ROOT } from "../../support/plane/paths.ts";

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly runbook: string };
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}

// The tests below validate this cast field by field.
const { groups } = parse(read("deploy/observability/alerts.yaml")) as {
  groups: { rules: Rule[] }[];
};
const rules = groups.flatMap((group) => group.rules);
const dashboard = read("deploy/observability/dashboard.json");
// The dashboard is in Grafana's export format.
const { panels } = JSON.parse(dashboard) as {
  panels: { title: string; targets?: { expr: string }[] }[];
};
const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));

/** Returns the metric behind a series name, stripping histogram suffixes such as `_bucket`. */
function metricOf(name: string): MetricDescription | undefined {
  return describeMetric(name) ?? describeMetric(name.replace(/_(bucket|sum|count)$/, ""));
}

/**
 * Returns a query's errors: unknown metrics, labels or label values, and misused gauges or
 * counters.
 */
function strangers(query: string): string[] {
  const found: string[] = [];
  for (const [, name = "", , matchers = ""] of query.matchAll(
    /\b(ringwall_[a-z0-9_]+)(\{([^}]*)\})?/g,
  )) {
    const metric = metricOf(name);
    if (metric === undefined) {
      found.push(name);
      continue;
    }
    for (const [, label = "", operator = "", value = ""] of matchers.matchAll(
      /([a-z_]+)(=~|!~|!=|=)"([^"]*)"/g,
    )) {
      const values = metric.labels[label] ?? [];
      const wanted = operator.includes("~") ? value.split("|") : [value];
      if (wanted.some((each) => !values.includes(each))) found.push(`${name}{${label}="${value}"}`);
    }
    if (name.endsWith("_bucket") && metric.kind !== "histogram") found.push(name);
    const isRate = new RegExp(`(rate|increase|changes)\\(${name}[{[]`).test(query);
    if (metric.kind === "gauge" && isRate) found.push(`rate of the gauge ${name}`);
    if (metric.kind === "counter" && !isRate) found.push(`${name} without rate or increase`);
  }
  return found;
}

/** The names under which Alertmanager gets the alerts that Ringwall sends itself. */
const BUILT_IN_ALERTS = [...ALERT_EVENTS, "test"].map(
  (event) => `Ringwall${event.replace(/(?:^|-)(.)/g, (_, letter: string) => letter.toUpperCase())}`,
);
const ADVICE = /^\w.+\n\n\*\*Fix:\*\* \S/s;

/** Returns the runbook's text for an alert, which follows the line with its section's anchors. */
function findAdvice(alert: string): string | undefined {
  const [, rest = ""] = read("docs/runbook.md").split(`<a id="${alert.toLowerCase()}">`);
  return rest.replace(/^.*\n\n/, "").split("\n## ")[0];
}

describe("the alert rules", () => {
  for (const { alert, expr, labels, annotations } of rules) {
    it(`${alert} queries only existing metrics and has a runbook section`, {
      tags: /^Ringwall(ServerUnhealthy|Quorum)/.test(alert) ? [] : "core",
    }, () => {
      expect(strangers(expr)).toEqual([]);
      expect(["critical", "warning", "info"]).toContain(labels.severity);
      expect(annotations.runbook).toBe(`docs/runbook.md#${alert.toLowerCase()}`);
      expect(findAdvice(alert)).toMatch(ADVICE);
    });
  }

  it("cover an outage of each required service, and certificate expiry", { tags: "core" }, () => {
    const exprOf = (name: string) => rules.find(({ alert }) => alert === name)?.expr;
    for (const name of ["version-keeper", "registrar", "renderer", "agent-gateway"]) {
      expect(exprOf("RingwallServiceDown")).toContain(
        `absent(ringwall_service_info{name="${name}"})`,
      );
    }
    expect(exprOf("RingwallCertificateExpiring")).toContain("ringwall_expiry_timestamp_seconds");
  });

  it("match the runbook's anchors one to one", { tags: "core" }, () => {
    const parts = [...read("docs/runbook.md").matchAll(/<a id="\w+">(\w+)<\/a>/g)].map(
      ([, name]) => name,
    );
    const alerts = new Set([...rules.map(({ alert }) => alert), ...BUILT_IN_ALERTS]);
    expect(parts.sort()).toEqual([...alerts].sort());
  });
});

it.each(BUILT_IN_ALERTS)("the built-in alert %s has a runbook section", (alert) => {
  expect(findAdvice(alert)).toMatch(ADVICE);
});

describe("the dashboard", () => {
  it("queries only existing metrics and labels", { tags: "core" }, () => {
    expect(queries.length).toBeGreaterThan(20);
    expect(queries.flatMap(strangers)).toEqual([]);
  });

  it("has a panel for each key alert metric", { tags: "core" }, () => {
    for (const name of [
      "ringwall_held",
      "ringwall_convergence_seconds",
      "ringwall_fleet_agents",
      "ringwall_fleet_hosts_offline",
      "ringwall_fleet_hosts_not_enforcing",
      "ringwall_fleet_guests_unfiltered",
      "ringwall_epochs_begun_total",
      "ringwall_mass_expiry",
      "ringwall_refused_rows",
      "ringwall_agent_drift_repairs_total",
    ]) {
      expect(queries.some((query) => query.includes(name))).toBe(true);
    }
  });
});
