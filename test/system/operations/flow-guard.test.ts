import { describe, expect, it } from "vitest";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { recordFlows } from "../../support/plane/recorded-flows.ts";

const APPLY = ["apply", "-f", "-"];
const DENIED = /web-1 called db-1 at 5432\/tcp 1204 times, last \d{4}-\S+ \S+ UTC/;

const ruleset = (port: number) =>
  `kind: Ruleset\nname: db\nscope: role=db\nrules:\n  - peers: [role=web]\n    entries: [{protocol: tcp, ports: ["${port}"]}]\n`;

/** Starts a plane on which a rule lets web-1 call db-1. Neither is enforced. */
async function start(separate: true | typeof DELIVERY_SERVICES = true, environment = {}) {
  const plane = await ControlPlane.start({ separate, workloads: ["web-1", "db-1"], environment });
  await plane.must(["workload", "admit", "web-1", ...ADMITTED, "role=web"]);
  await plane.must(["workload", "admit", "db-1", ...ADMITTED, "role=db"]);
  await plane.must(APPLY, ruleset(5432));
  await plane.synced(2);
  await plane.ready();
  return plane;
}

/** Runs a command that must commit, and returns its warnings. The agents here filter nothing. */
async function commit(plane: ControlPlane, args: readonly string[], stdin?: string) {
  return (await plane.succeed([...args, "--no-wait"], stdin)).stderr;
}

describe("the flow guard with default settings", () => {
  it("refuses to cut a recorded flow without --override, but lets a quarantine pass", async () => {
    await using plane = await start();
    await commit(plane, ["mode", "db-1", "enforced"]);
    expect(await commit(plane, APPLY, ruleset(5434))).toContain("db-1 is incomplete");
    await commit(plane, APPLY, ruleset(5432));
    await recordFlows(plane.bus);
    for (const flags of [[], ["--dry-run"]]) {
      const refused = await plane.ringwall([...APPLY, ...flags], ruleset(5433));
      expect(refused.code).not.toBe(0);
      expect(refused.stderr).toMatch(DENIED);
    }
    for (const args of [["db-1"], ["web-1"], ["db-1", "--allow", "192.0.2.9"]]) {
      await commit(plane, ["quarantine", ...args]);
      await commit(plane, ["quarantine", args[0] ?? "", "--release"]);
    }
    await commit(plane, [...APPLY, "--override", "the port moves"], ruleset(5433));
    expect(await plane.must(["history"])).toContain("(override: the port moves)");
    // A rollback cuts the flow again.
    await commit(plane, [...APPLY, "--confirm-within", "10m"], ruleset(5432));
    await commit(plane, ["confirm", "--reject"]);
  });

  it("only warns while the flow-keeper hangs or is gone", async () => {
    await using plane = await start();
    await recordFlows(plane.bus);
    await commit(plane, ["mode", "db-1", "enforced"]);
    const { pid = Number.NaN } = plane.process("flow-keeper");
    process.kill(pid, "SIGSTOP");
    const hung = await commit(plane, APPLY, ruleset(5433)).finally(() =>
      process.kill(pid, "SIGCONT"),
    );
    expect(hung).toContain("no flow-keeper responded");
    await plane.stop(["flow-keeper"]);
    expect(await commit(plane, APPLY, ruleset(5434))).toContain("no flow-keeper responded");
  });

  it("is silent on an installation without a flow-keeper", async () => {
    await using plane = await start(DELIVERY_SERVICES);
    await commit(plane, ["mode", "db-1", "enforced"]);
    expect(await commit(plane, APPLY, ruleset(5433))).not.toContain("flow");
  });
});

it("--guard off lets a commit cut a recorded flow", async () => {
  await using plane = await start(true, { RINGWALL_GUARD: "off" });
  await recordFlows(plane.bus);
  await commit(plane, ["mode", "db-1", "enforced"]);
  expect(await commit(plane, APPLY, ruleset(5433))).not.toMatch(DENIED);
});
