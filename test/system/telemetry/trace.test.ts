import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED, rules, settle, WORKLOADS } from "../../support/plane/estate.ts";
import { type OtlpReceiver, startOtlpReceiver } from "./otlp-receiver.ts";
import type { ReceivedSpan } from "./otlp-spans.ts";

let receiver: OtlpReceiver;
let plane: ControlPlane;
let commit = "";
let all: readonly ReceivedSpan[] = [];

beforeAll(async () => {
  receiver = await startOtlpReceiver();
  plane = await ControlPlane.start({
    workloads: WORKLOADS,
    environment: { OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url },
  });
  await settle(plane);
  const applied = await plane.must(["apply", "-f", "-", "--wait=60", "--json"], rules(5433));
  // The CLI's documented JSON output.
  commit = (JSON.parse(applied) as { commit: { id: string } }).commit.id;
  // Changing web-2's role removes it from db-1's peers.
  const batch = ["--replace", "app=shop", "role=batch"];
  await plane.must(["workload", "admit", "web-2", ...ADMITTED, ...batch]);
  const acked = () => plane.must(["history", "db-1", "--json"]);
  await eventually("db-1 without web-2", acked, (text) => text.includes("remove peers"));
  await plane.synced(WORKLOADS.length);
  await plane.stop();
  all = receiver.spans;
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
  await receiver?.[Symbol.asyncDispose]();
}, 60_000);

/** Returns the one span in the measured commit's trace with this name and these attributes. */
function hop(name: string, attributes: Readonly<Record<string, unknown>> = {}): ReceivedSpan {
  const origin = all.find(
    (span) => span.name === "commit" && span.attributes["ringwall.commit"] === commit,
  );
  const found = all.filter(
    (span) =>
      span.name === name &&
      span.traceId === origin?.traceId &&
      Object.entries(attributes).every(([key, value]) => span.attributes[key] === value),
  );
  const [span] = found;
  if (span === undefined || found.length !== 1) {
    const names = all.filter(({ traceId }) => traceId === origin?.traceId).map((each) => each.name);
    throw new Error(`${found.length} spans "${name}"; the trace has ${names.join(", ")}`);
  }
  return span;
}

/** Returns the spans of db-1's change, from the CLI to the agent. */
function path(): Record<string, ReceivedSpan> {
  const push = hop("push", { "ringwall.workload": "db-1" });
  return {
    command: hop("ringwall apply"),
    commit: hop("commit"),
    render: hop("render"),
    emit: hop("emit"),
    version: hop("version"),
    deliver: hop("deliver"),
    push,
    apply: hop("agent.apply", { "ringwall.workload": "db-1" }),
  };
}

describe("the trace of one apply", () => {
  it("has a span for every hop from the CLI to the agent, each a child of the previous one", () => {
    const hops = Object.values(path());
    expect(hops.map(({ parentId }) => parentId)).toEqual([
      "",
      ...hops.slice(0, -1).map(({ spanId }) => spanId),
    ]);
    expect(new Set(hops.map(({ traceId }) => traceId)).size).toBe(1);
    expect(hops.filter(({ failed }) => failed)).toEqual([]);
  });

  it("names the service of each hop", () => {
    expect(
      Object.fromEntries(Object.entries(path()).map(([at, span]) => [at, span.service])),
    ).toEqual({
      command: "ringwall-cli",
      commit: "ringwall-version-keeper",
      render: "ringwall-renderer",
      emit: "ringwall-renderer",
      version: "ringwall-version-keeper",
      deliver: "ringwall-agent-gateway",
      push: "ringwall-agent-gateway",
      apply: "ringwall-agent",
    });
  });

  it("records the commit, workload counts and version as attributes", () => {
    const { commit: stored, render, emit, version, push, apply } = path();
    for (const span of [stored, render, emit, version, push]) {
      expect(span?.attributes["ringwall.commit"]).toBe(commit);
    }
    expect(stored?.attributes["ringwall.config_sequence"]).toBe(2);
    expect(render?.attributes["ringwall.workloads"]).toBe(1);
    expect(emit?.attributes["ringwall.bodies"]).toBe(1);
    expect(version?.attributes["ringwall.advances"]).toBe(1);
    expect(push?.attributes["ringwall.kind"]).toBe("delta");
    expect(apply?.attributes["ringwall.status"]).toBe("applied");
    expect(apply?.attributes["ringwall.version"]).toBe(push?.attributes["ringwall.version"]);
  });

  // A hop starts when a record is stored, while the previous hop still awaits the acknowledgement.
  // The overlap is counted once.
  it("has hops that add up to the convergence time within a tenth", () => {
    const { commit: stored, render, emit, version, push } = path();
    const hops = [stored, render, emit, version, push].filter((span) => span !== undefined);
    const began = stored?.startUnixMs ?? 0;
    const whole = (push?.endUnixMs ?? 0) - began;
    let reached = began;
    let sum = 0;
    const shares = hops.map(({ name, startUnixMs, endUnixMs }) => {
      const share = Math.max(0, endUnixMs - Math.max(reached, startUnixMs));
      reached = Math.max(reached, endUnixMs);
      sum += share;
      return `${name} ${share.toFixed(0)} ms`;
    });
    process.stderr.write(`${shares.join(", ")}: ${sum.toFixed(0)} of ${whole.toFixed(0)} ms\n`);
    expect(Math.abs(sum - whole)).toBeLessThanOrEqual(whole * 0.1);
  });

  it("has a counterpart from the CLI to the agent for a registration", () => {
    const root = all.findLast(({ name }) => name === "ringwall workload admit");
    const own = all.filter(({ traceId }) => traceId === root?.traceId);
    // web-2's policy changes too. Follow the spans of db-1.
    const ofDb = (name: string) =>
      own.find((span) => span.name === name && span.attributes["ringwall.workload"] === "db-1");
    const push = ofDb("push");
    const path = [
      ofDb("agent.apply"),
      push,
      ...["deliver", "version", "emit", "render", "register"].map((name) =>
        own.find((span) => span.name === name),
      ),
    ];
    expect(path.map((span) => span?.parentId)).toEqual(
      [...path.slice(1), root].map((span) => span?.spanId),
    );
    expect(path.at(-1)?.attributes["ringwall.workload"]).toBe("web-2");
    expect(path[0]?.attributes["ringwall.workload"]).toBe("db-1");
  });

  it("is exported together with metrics", () => {
    expect(receiver.metricExports).toBeGreaterThan(0);
  });
});
