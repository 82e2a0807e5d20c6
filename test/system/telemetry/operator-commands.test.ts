import { createTestPerson, eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { rules, settle, WORKLOADS } from "../../support/plane/estate.ts";

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true, workloads: WORKLOADS });
  await settle(plane);
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

interface Trace {
  readonly commit: { readonly sequence: number; readonly storedAt: string };
  readonly hops: readonly {
    readonly hop: string;
    readonly done: number;
    readonly of: number;
    readonly lastMs: number | null;
    readonly tookMs: number | null;
  }[];
  readonly workloads: readonly {
    readonly id: string;
    readonly fromVersion: number;
    readonly version: number;
    readonly ackedAt: string | null;
    readonly state: string;
  }[];
}

/** Traces a commit once STATUS shows the acknowledgements, at most a second after they came. */
function traced(commit: string): Promise<Trace> {
  // The CLI's documented JSON output.
  const read = async () => JSON.parse(await plane.must(["trace", commit, "--json"])) as Trace;
  const isAcked = ({ hops }: Trace) => hops.at(-1)?.done === hops.at(-1)?.of;
  return eventually("the acknowledgements", read, isAcked);
}

describe("ringwall trace", () => {
  it("follows a commit to the acknowledgement, with times that add up", async () => {
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5433));
    const { commit, hops, workloads } = await traced("2");
    expect(commit.sequence).toBe(2);
    expect(hops.map(({ hop, done, of }) => [hop, done, of])).toEqual([
      ["rendered", 1, 1],
      ["versioned", 1, 1],
      ["acked", 1, 1],
    ]);
    const sum = hops.reduce((total, { tookMs }) => total + (tookMs ?? Number.NaN), 0);
    expect(sum).toBe(hops.at(-1)?.lastMs);
    const [db] = workloads;
    expect(workloads.map(({ id, state }) => [id, state])).toEqual([["db-1", "SYNCED"]]);
    expect(db?.version).toBe((db?.fromVersion ?? 0) + 1);
    const [stored, acked] = [commit.storedAt, db?.ackedAt ?? ""].map((time) => new Date(time));
    expect(stored?.toISOString()).toBe(commit.storedAt);
    expect(Number(acked)).toBeGreaterThanOrEqual(Number(stored));
  });

  it("reports that a workload has since moved to a later version", async () => {
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5434));
    const viewer = await createTestPerson(plane.nats.url, "vera", "viewer");
    const text = await plane.must(["--context", viewer, "trace", "2"]);
    expect(text).toMatch(/db-1 .*now at version/);
  });

  it("rejects an unknown commit, and points to `ringwall history`", async () => {
    const { code, stderr } = await plane.ringwall(["trace", "99"]);
    expect(code).toBe(2);
    expect(stderr).toContain("ringwall history");
  });
});

describe("a service that is down", () => {
  it("is named when a request gets no answer, without advice to start everything", async () => {
    await plane.stop(["registrar"]);
    const { code, stderr } = await plane.ringwall(["workload", "admit", "new-1"]);
    await plane.startAll();
    expect(code).toBe(4);
    expect(stderr).toContain("registrar is down");
    expect(stderr).not.toContain("start the control plane");
  });
});

describe("ringwall doctor", () => {
  it("passes a healthy control plane, where one NATS server needs no second instances", async () => {
    const { code, stdout } = await plane.ringwall(["doctor", "--json"]);
    // The CLI's documented JSON output.
    const { checks } = JSON.parse(stdout) as {
      checks: { subject: string; verdict: string; found: string }[];
    };
    const verdicts = new Map(checks.map(({ subject, verdict }) => [subject, verdict]));
    expect(checks.filter(({ verdict }) => verdict === "fail")).toEqual([]);
    expect(code).toBe(0);
    for (const subject of [
      "nats-server",
      "max_payload",
      "clock",
      "streams",
      "versions",
      "agents",
    ]) {
      expect([subject, verdicts.get(subject)]).toEqual([subject, "ok"]);
    }
    expect(verdicts.get("renderer")).toBe("ok");
  });

  it("says which checks it skipped for a non-admin role", async () => {
    const run = async (role: "monitor" | "operator") => {
      const folder = await createTestPerson(plane.nats.url, "otto", role);
      return plane.ringwall(["--context", folder, "doctor"]);
    };
    const operator = await run("operator");
    expect(operator.code).toBe(0);
    expect(operator.stdout).toContain("your role may not read the clock, storage and streams");
    const monitor = await run("monitor");
    expect(monitor.code).toBe(0);
    expect(monitor.stdout).toMatch(/configuration +not checked: your role may not read it/);
    expect(operator.stdout + monitor.stdout).not.toMatch(/permission/i);
  });

  it("says what to do when a service is down, and exits with 6", async () => {
    await plane.stop(["renderer"]);
    const { code, stdout } = await plane.ringwall(["doctor"]);
    expect(code).toBe(6);
    expect(stdout).toContain("start the renderer");
    await plane.startAll();
  });

  it("reports an unreachable NATS server without waiting for it", async () => {
    const url = ["--nats-url", "nats://127.0.0.1:9"];
    const { code, stdout } = await plane.ringwall([...url, "doctor"]);
    expect(code).toBe(6);
    expect(stdout).toMatch(/✗ NATS/);
  });

  it("checks only the host with --host", async () => {
    const { stdout } = await plane.ringwall(["doctor", "--host"]);
    expect(stdout).toMatch(/✓ node/);
    expect(stdout).not.toContain("nats-server");
  });
});
