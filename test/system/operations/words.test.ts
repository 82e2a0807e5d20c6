import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: ["web-1", "db-1"] });
  await plane.must(["workload", "admit", "web-1", "role=web"]);
  await plane.must(["apply", "-f", "-"], DOCUMENTS);
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

const DOCUMENTS = `kind: Service
name: postgres
entries: [{ protocol: tcp, ports: ["5432"] }]
---
kind: Ruleset
name: to-db
scope: role=web
rules:
  - name: queries
    peers: [{ cidr: 10.0.0.0/8 }]
    services: [postgres]
`;

describe("CLI output", () => {
  it.each([["get", "workloads"], ["status"], ["trace"], ["history"]])(
    "is only an error on an environment mismatch: --env staging %s",
    async (...args) => {
      const outcome = await plane.ringwall(["--env", "staging", ...args]);
      expect(outcome).toMatchObject({ code: 6, stdout: "" });
      expect(outcome.stderr).toContain('serves environment "prod", not "staging"');
    },
  );

  it("doctor reports an environment mismatch", async () => {
    const { code, stdout } = await plane.ringwall(["--env", "staging", "doctor"]);
    expect(stdout).toMatch(/✗ environment +prod, not staging/);
    expect(code).toBe(6);
  });

  it("get workloads accepts a selector in place of an id", async () => {
    const listed = async (selector: string) =>
      JSON.parse(await plane.must(["get", "workloads", selector, "--json"])).workloads.map(
        ({ id }: { id: string }) => id,
      );
    expect(await listed("role=web")).toEqual(["web-1"]);
    expect(await listed("role=db")).toEqual([]);
  });

  it("explain route rejects an unknown service", async () => {
    const outcome = await plane.ringwall(["explain", "route", "web-1", "shop/nope"]);
    expect(outcome).toMatchObject({ code: 6, stdout: "" });
    expect(outcome.stderr).toContain('no workload serves or calls "shop/nope"');
  });

  it("watch warns about an unknown workload", async () => {
    const { stderr } = await plane.spawn(["watch", "wbe-1"], "", (child) => {
      child.stderr?.on("data", (text) => {
        if (String(text).includes("Ctrl-C")) child.kill("SIGINT");
      });
    });
    expect(stderr).toContain("wbe-1 is not in the registry now");
  });

  it("get workloads shows the operator as the source of a manually set label", async () => {
    const { workloads } = JSON.parse(await plane.must(["get", "workloads", "web-1", "--json"]));
    expect(workloads[0].labels).toEqual([{ key: "role", value: "web", source: "operator" }]);
  });

  it("delete names the documents that still use its target", async () => {
    const used = await plane.ringwall(["delete", "service", "postgres"]);
    expect(used).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('used by ruleset "to-db"'),
    });
    expect(await plane.must(["delete", "ruleset", "to-db"])).toContain("deleted in commit 2");
    expect(await plane.must(["delete", "service", "postgres"])).toContain("deleted in commit 3");
    const gone = await plane.ringwall(["delete", "address-group", "nope"]);
    expect(gone).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("ringwall get address-groups"),
    });
  });

  it("rollback --dry-run shows the hosts that leave enforced mode and the required --expect-unenforced", async () => {
    await plane.must(["mode", "web-1", "enforced", "--expect-closed", "1"]);
    const foreseen = await plane.must(["rollback", "--dry-run"]);
    expect(foreseen).toMatch(
      /^1 workload no longer enforced: web-1$.*^stops the commit: .*add --expect-unenforced 1 /ms,
    );
    const refused = await plane.ringwall(["rollback", "--yes"]);
    expect(refused).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("add --expect-unenforced 1"),
    });
    const restored = await plane.must(["rollback", "--yes", "--expect-unenforced", "1"]);
    expect(restored).toContain("1 workload no longer enforced: web-1");
  });

  it("get workloads omits a deregistered workload whose agent has stopped", async () => {
    await plane.must(["workload", "deregister", "web-1", "--override", "test"]);
    await plane.stop(["agent"]);
    await eventually(
      "web-1 is not listed",
      () => plane.must(["get", "workloads", "--json"]),
      (text) => JSON.parse(text).workloads.every(({ id }: { id: string }) => id !== "web-1"),
      20_000,
    );
  });
});
