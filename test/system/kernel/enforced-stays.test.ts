import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { awaitConvergence } from "../../support/kernel/convergence.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { chained } from "../../support/vitest/chained.ts";
import { kernelSuite } from "./kernel-suite.ts";

const EXAMPLE = join(ROOT, "examples", "shop");
const TIER_ONE = "gateways/shop/modes/prod/resources/policy/inventory/tier-one";
const ADMITTED = [
  "--namespace",
  "shop",
  "--services",
  "any",
  "--key",
  AGENT_KEY,
  "app=shop",
  "env=prod",
];
const ROLE = "role=db-primary";
const DEADLINE_MS = 240_000;

interface Line {
  readonly id: string;
  readonly mode: string;
  readonly version: number;
  readonly acked: number;
  readonly state: string;
  readonly labels: readonly { readonly key: string }[];
}

/** A ruleset for every host of the shop that declares no modes. */
const RULES = (port: number) => `kind: Ruleset
name: everywhere
scope: app=shop
rules:
  - name: from-one-host
    peers: [{ cidr: 10.20.9.9/32 }]
    entries: [{ protocol: tcp, ports: ["${port}"] }]
`;

// One host of the shop example with a real agent and kernel, and a caller that no rule allows.
kernelSuite("an enforced host", () => {
  chained();

  let lab: Lab;
  let plane: ControlPlane;

  beforeAll(async () => {
    lab = await Lab.start({
      plane: { environment: { RINGWALL_ENVIRONMENT: "prod" } },
      hosts: {
        "db-1": { addresses: ["10.20.5.11/24"] },
        stranger: { addresses: ["10.20.7.7/24"] },
      },
      ports: [{ protocol: "tcp", port: 5432 }],
    });
    plane = lab.plane;
    await admit(ROLE);
    // After an apply from this Git checkout, `apply` would refuse the edited copy as out of date.
    await cp(EXAMPLE, lab.file("example"), { recursive: true });
    await applyExample();
    lab.host("db-1").startAgent();
    await untilClosed();
  }, DEADLINE_MS);

  afterAll(() => lab?.[Symbol.asyncDispose]());

  const admit = (...labels: readonly string[]) =>
    plane.must([
      "workload",
      "admit",
      "db-1",
      "--replace",
      "--override",
      "test",
      ...ADMITTED,
      ...labels,
    ]);
  const applyExample = () =>
    plane.must(["apply", "--repo", lab.file("example"), "--allow-destructive"]);
  const reach = () => lab.probe("stranger", "db-1", 5432, 700);
  const line = async (): Promise<Line | undefined> => {
    const { code, stdout } = await plane.ringwall(["get", "workloads", "--json"]);
    // The CLI's documented JSON output.
    const { workloads = [] } = code === 0 ? (JSON.parse(stdout) as { workloads?: Line[] }) : {};
    return workloads.find(({ id }) => id === "db-1");
  };
  const commits = async (): Promise<readonly { readonly sequence: number }[]> =>
    // The CLI's documented JSON output.
    (JSON.parse(await plane.must(["history", "--json"])) as { commits: { sequence: number }[] })
      .commits;

  /** A late answer looks like a drop, so a probe alone does not show that the host has its policy. */
  const untilClosed = async () => {
    await awaitConvergence(plane, ["db-1"]);
    expect(await reach()).toBe("silent");
  };

  /**
   * Makes a change, waits for the host to apply a newer policy, and checks that the port is still
   * closed.
   */
  const stays = async (change: () => Promise<unknown>) => {
    const before = (await line())?.acked ?? 0;
    await change();
    await eventually(
      "a later policy in force",
      line,
      (now) => now?.state === "SYNCED" && now.acked > before,
      DEADLINE_MS,
    );
    expect(await reach()).toBe("silent");
  };

  it("stays enforced when it is reported without the label that enforced it", {
    tags: "core",
    timeout: DEADLINE_MS,
  }, async () => {
    await stays(() => admit());
    const cause = "enforced, although its labels now select visibility";
    const remedy = "run `ringwall mode db-1";
    expect(await plane.must(["get", "workloads"])).toContain(`db-1 is ${cause}: ${remedy}`);
    expect(await plane.must(["status"])).toContain(`db-1: ${cause}\n               → ${remedy}`);
    await stays(() => admit(ROLE));
  });

  it(
    "stays enforced when the unit that enforced it is deleted, and when it is deregistered",
    async () => {
      const copy = lab.file("shop");
      await cp(EXAMPLE, copy, { recursive: true });
      await rm(join(copy, TIER_ONE), { recursive: true });
      // Deleting the unit does not change the host's policy, so add a rule to get a new version.
      const said = await plane.must(["apply", "--repo", copy, "--allow-destructive"]);
      expect(said).toContain(
        "1 workload still enforced, although the inventory no longer requires it: db-1",
      );
      await stays(() => plane.must(["apply", "-f", "-"], RULES(1)));
      await plane.must(["workload", "deregister", "db-1", "--override", "test"]);
      await stays(() => admit());
      await applyExample();
      await stays(() => admit(ROLE));
    },
    DEADLINE_MS,
  );

  it(
    "is opened by a rollback only with --expect-unenforced",
    async () => {
      const [head] = await commits();
      const copy = lab.file("shop");
      await plane.must(["apply", "--repo", copy, "--allow-destructive"]);
      const [without] = await commits();
      await plane.must(["rollback", "--to", `${head?.sequence}`, "--yes"]);
      const refused = await plane.ringwall(["rollback", "--to", `${without?.sequence}`, "--yes"]);
      expect(refused.code).not.toBe(0);
      expect(refused.stderr).toContain("1 host enforced since");
      expect(refused.stderr).toContain("db-1");
      expect(await reach()).toBe("silent");
      await plane.must([
        "rollback",
        "--to",
        `${without?.sequence}`,
        "--yes",
        "--expect-unenforced",
        "1",
      ]);
      await eventually("the port is open", reach, (result) => result === "open", DEADLINE_MS);
      await applyExample();
      await untilClosed();
    },
    DEADLINE_MS,
  );

  it("stays enforced when the store is wiped and only rules are applied afterwards", {
    tags: "core",
    timeout: DEADLINE_MS,
  }, async () => {
    await plane.nats.kill();
    await rm(plane.nats.storeDir, { recursive: true });
    await plane.nats.restart();
    await plane.answering();
    await eventually("it is held", line, (now) => now?.state === "HELD", DEADLINE_MS);
    await plane.must(["accept-state", "--expect-commits", "0"]);
    await stays(async () => {
      await admit();
      await plane.must(["apply", "-f", "-"], RULES(2));
    });
    const said = await plane.must(["mode", "db-1", "visibility"]);
    expect(said).toContain("1 workload no longer enforced: db-1");
    await eventually("the port is open", reach, (result) => result === "open", DEADLINE_MS);
  });

  it(
    "stays enforced when a backup from before its enforcement is restored",
    async () => {
      const backup = lab.file("backup");
      await plane.nats.kill();
      await cp(plane.nats.storeDir, backup, { recursive: true });
      await plane.nats.restart();
      await plane.answering();
      await plane.must(["mode", "db-1", "enforced"]);
      await untilClosed();
      await plane.nats.kill();
      await rm(plane.nats.storeDir, { recursive: true });
      await cp(backup, plane.nats.storeDir, { recursive: true });
      await plane.nats.restart();
      await plane.answering();
      await eventually("it is held", line, (now) => now?.state === "HELD", DEADLINE_MS);
      await plane.must(["accept-state", "--expect-commits", `${(await commits()).length}`]);
      await stays(() => plane.must(["apply", "-f", "-"], RULES(3)));
    },
    DEADLINE_MS,
  );

  it(
    "needs --expect-closed to be enforced if no rule allows any traffic to it",
    async () => {
      await plane.must(["workload", "admit", "lonely", "app=lonely"]);
      const refused = await plane.ringwall(["mode", "app=lonely", "enforced", "--expect", "1"]);
      expect(refused.code).not.toBe(0);
      expect(refused.stderr).toContain(
        "1 workload would be enforced with no inbound traffic allowed",
      );
      const meant = ["mode", "lonely", "enforced", "--expect-closed", "1"];
      expect(await plane.must(meant)).toContain("with no inbound traffic allowed: lonely");
    },
    DEADLINE_MS,
  );
});
