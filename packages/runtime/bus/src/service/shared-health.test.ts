import { describe, expect, it } from "vitest";
import { SharedHealth } from "./shared-health.ts";

const view = (problems: readonly string[], page: string) => ({
  problems: () => problems,
  warnings: () => ["odd"],
  metricsPage: async () => page,
});

describe("SharedHealth", () => {
  it("reports a service as starting until it registers, and prefixes each line with its name", () => {
    const health = new SharedHealth(["registrar", "renderer"]);
    health.register("renderer", view([], ""));
    expect(health.problems()).toEqual(["registrar: starting"]);
    expect(health.warnings()).toEqual(["renderer: odd"]);
    health.register("registrar", view(["held"], ""));
    expect(health.problems()).toEqual(["registrar: held"]);
  });

  it("merges the series of all services under one header per metric", async () => {
    const head = (name: string) => `# HELP ${name} what it is\n# TYPE ${name} gauge\n`;
    const health = new SharedHealth(["registrar", "renderer"]);
    health.register("registrar", view([], `${head("a")}a 1\n${head("b")}b{kind="x y"} 2\n`));
    health.register("renderer", view([], `${head("b")}b{kind="z"} 3\n`));
    expect(await health.metricsPage()).toBe(
      `${head("a")}a{service="registrar"} 1\n` +
        `${head("b")}b{service="registrar",kind="x y"} 2\nb{service="renderer",kind="z"} 3\n`,
    );
  });
});
