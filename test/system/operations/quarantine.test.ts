import { api } from "@ringwall/bus";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";

const WEB_UNIT = "kind: Inventory\nname: web-1\nworkload: web-1\nmode: simulation\n";
const DOCUMENTS = `kind: Ruleset
name: first
tier: admin
priority: 0
scope: role=db
rules:
  - { name: sql, peers: [{ workloads: role=web }], entries: [{ protocol: tcp, ports: [5432] }] }
---
kind: Ruleset
name: resolver
scope: role=db
rules:
  - { name: dns, peers: [{ workloads: "*" }], entries: [{ protocol: udp, ports: [53] }] }
---
kind: Inventory
name: db
selector: role=db
mode: enforced
---
${WEB_UNIT}`;
const ROLES = { "web-1": "web", "web-2": "web", "db-1": "db", "lab-1": "lab" };

interface ShownRule {
  readonly action: string;
  readonly peers: readonly string[];
}

let plane: ControlPlane;

async function cli(line: string, ...more: readonly string[]) {
  const { code, stdout, output } = await runAsAdmin(plane, [...line.split(" "), ...more]);
  return { code, text: line.includes("--json") ? stdout : output };
}

async function json<Document>(line: string): Promise<Document> {
  const { code, text } = await cli(`${line} --json`);
  expect(code, text).toBe(0);
  return JSON.parse(text);
}

type Order = Record<"inbound" | "outbound", readonly ShownRule[]>;
const orderOf = async (id: string) =>
  (await json<{ evaluationOrder: Order }>(`get policy ${id}`)).evaluationOrder;
const listed = async () =>
  (await json<{ quarantines: { workload: string }[] }>("quarantine --list")).quarantines.map(
    ({ workload }) => workload,
  );
const documents = async () => [
  (await json<{ inventory: unknown }>("get inventory")).inventory,
  (await json<{ rulesets: unknown }>("get rulesets")).rulesets,
];

let original: unknown;

beforeAll(async () => {
  plane = await ControlPlane.start({
    workloads: Object.keys(ROLES),
    settings: { agent: { environment: { RINGWALL_ALWAYS_ACCEPT: "tcp/22" } } },
  });
  for (const [id, role] of Object.entries(ROLES)) {
    await json(`workload admit ${id} ${ADMITTED.join(" ")} role=${role}`);
  }
  await plane.must(["apply", "-f", "-"], DOCUMENTS);
  await plane.synced(4);
  original = await documents();
}, 240_000);

afterAll(async () => {
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

describe("ringwall quarantine", () => {
  it.each([
    ["quarantine", 2, "either a workload id or selector, or --list"],
    ["quarantine nobody", 6, "is not in the registry"],
    ["quarantine role=web", 2, "--expect 2"],
    ["quarantine role=web --expect 1", 6, "1 workload expected, 2 matched"],
    ["quarantine web-1 --release", 6, "web-1 is not quarantined"],
    ["quarantine web-1 --allow web-1", 2, "web-1 is quarantined"],
    ["quarantine web-1 --allow 0.0.0.0/0", 2, "would allow everyone"],
    ["quarantine web-1 --allow 10.1.2.3/8", 2, "host bits are set"],
    ["quarantine db-1", 6, "db-1 serves port 53 (DNS)"],
    ["quarantine db-1 --cut-infrastructure --dry-run", 0, "would have quarantined 1 workload"],
  ])("`%s` exits with %i and writes nothing", async (line, code, message) => {
    expect(await cli(line)).toEqual({ code, text: expect.stringContaining(message) });
    expect(await documents()).toEqual(original);
  });

  it("denies the host before an allow rule of priority 0, and reports what stays open", {
    tags: "core",
  }, async () => {
    expect(await json("quarantine web-1 --allow lab-1 --wait=60")).toMatchObject({
      quarantines: [
        { workload: "web-1", addresses: ["10.30.0.1/32"], allowedWorkloads: ["lab-1"] },
      ],
      enforced: ["web-1"],
      notCut: {
        notEnforced: ["lab-1", "web-2"],
        alwaysAccept: [{ traffic: "tcp/22", workloads: ["db-1", "web-1"] }],
        keepConnections: ["web-1"],
      },
    });
    const denied = { action: "deny", peers: ["10.30.0.1/32"] };
    const [db, lab] = [await orderOf("db-1"), await orderOf("lab-1")];
    expect([db.inbound[0], db.outbound[0], lab.inbound[0]]).toMatchObject([denied, denied, denied]);
    expect(lab.outbound).toMatchObject([{ ...denied, action: "allow" }]);
    expect((await cli("get policy db-1")).text).toMatch(
      /admin +DENY +quarantine\.web-1\/deny-from +any +10\.30\.0\.1\/32\nadmin +allow +first\/sql/,
    );
    expect((await cli("get rulesets")).text).toMatch(/web-1 +admin 0 +\* +in: DENY deny-from/);
    expect((await cli("quarantine web-1 --allow lab-1")).text).toContain("nothing changed");
  });

  it("reaches a workload that joins later without labels", { tags: "core" }, async () => {
    await json("workload admit late-1");
    const policy = async () => (await cli("get policy late-1")).text;
    const isDenying = (text: string) => /deny-from[\s\S]*deny-to/.test(text);
    expect(await eventually("a policy", policy, isDenying, 60_000)).toContain("10.30.0.1/32");
    await json("workload deregister late-1 --override test");
  });

  it("refuses other commits that would lift the quarantine", { tags: "core" }, async () => {
    const refused = "would lift or change the quarantine of web-1";
    const applied = await plane.ringwall(["apply", "-f", "-"], WEB_UNIT);
    expect(applied).toMatchObject({ code: 6, stderr: expect.stringContaining(refused) });
    for (const line of [
      "rollback --yes",
      "delete ruleset quarantine.web-1",
      "mode web-1 visibility",
    ]) {
      expect(await cli(line), line).toEqual({ code: 6, text: expect.stringContaining(refused) });
    }
  });

  it("only warns if a connection test fails", { tags: "core" }, async () => {
    const test = "{ from: web-2, to: db-1, allowed: [5432/tcp] }";
    await plane.must(["apply", "-f", "-"], `kind: ConnectionTests\nname: sql\ntests: [${test}]`);
    const line = "quarantine web-2 --allow lab-1";
    const { warnings } = await json(`${line} --wait=60`);
    expect(warnings).toContainEqual(
      expect.objectContaining({ rule: "test-failed", warning: true }),
    );
    expect(await listed()).toEqual(["web-1", "web-2"]);
  });

  it("releases quarantines one by one, and restores the documents and modes", {
    tags: "core",
  }, async () => {
    expect(await json("quarantine web-1 --release --wait=60")).toMatchObject({
      modes: { weakened: ["web-1"] },
    });
    expect(await listed()).toEqual(["web-2"]);
    expect((await orderOf("lab-1")).outbound).toMatchObject([
      { action: "allow", peers: ["10.30.0.2/32"] },
    ]);
    expect(await json("quarantine role=web --release --expect 1 --wait=60")).toMatchObject({
      modes: { weakened: ["web-2"], kept: [] },
    });
    expect(await documents()).toEqual(original);
    expect((await cli("get policy web-1")).text).toMatch(/^web-1 version \d+, simulation/);
    expect((await cli("get policy web-2")).text).toMatch(/^web-2 version \d+, visibility/);
  });

  /** Writes the core layer even under a quarantine's own unit, as `apply --repo` does. */
  const applyUnit = (fields: string) => {
    const path = `policy/inventory/${/^name: (.+)/.exec(fields)?.[1]}/inventory.yaml`;
    return plane.operator.commit([{ path, text: `kind: Inventory\n${fields}` }], fields);
  };

  it("refuses `apply -f` of a unit that a quarantine's own would hide", async () => {
    await json("workload admit late-8 role=late-8");
    await json("quarantine late-8");
    const unit = "kind: Inventory\nname: late-8\nworkload: late-8\nmode: simulation";
    const { code, stderr } = await plane.ringwall(["apply", "-f", "-"], unit);
    expect(stderr).toContain("this would lift or change the quarantine of late-8");
    expect(code).toBe(6);
    await json("quarantine late-8 --release");
  });

  for (const [by, id, enforce] of [
    ["id", "late-2", () => json("mode late-2 enforced")],
    ["selector", "late-3", () => json("mode role=late-3 enforced --expect 1")],
    [
      "a selector's Inventory",
      "late-4",
      () => applyUnit("name: late\nselector: role=late-4\nmode: enforced"),
    ],
    [
      "a new Inventory",
      "late-6",
      () => applyUnit("name: late-6\nworkload: late-6\nmode: enforced"),
    ],
    [
      "a selector's Inventory of the same name",
      "late-7",
      () => applyUnit("name: late-7\nselector: role=late-7\nmode: enforced"),
    ],
    [
      "its pulled Inventory",
      "late-5",
      () =>
        applyUnit(
          "name: late-5\nworkload: late-5\nlabels: { ringwall/quarantine: late-5 }\nmode: enforced",
        ),
    ],
  ] as const) {
    it(`keeps a workload enforced that was enforced by ${by} during its quarantine`, {
      tags: by === "id" ? "core" : [],
    }, async () => {
      await json(`workload admit ${id} role=${id}`);
      await json(`quarantine ${id}`);
      await enforce();
      await json(`quarantine ${id}`);
      expect(await json(`quarantine ${id} --release`)).toMatchObject({
        modes: { weakened: [], kept: [] },
      });
      expect(await json(`quarantine ${id} --dry-run`)).toMatchObject({ enforced: [] });
    });
  }

  it("keeps an operator's empty unit that hides one in the core layer", async () => {
    const unit = "name: web-2\nworkload: web-2\n";
    await applyUnit(`${unit}mode: simulation`);
    const hide = "apply -f - --layer environment --allow-drift hide".split(" ");
    await plane.must(hide, `kind: Inventory\n${unit}`);
    const before = await documents();
    await json("quarantine web-2 --override incident");
    await json("quarantine web-2 --release");
    expect(await documents()).toEqual(before);
  });

  it("warns if a mode that is set during a quarantine will leave the host closed", async () => {
    await json("quarantine web-1");
    expect((await cli("mode web-1 enforced --dry-run")).text).toContain(
      "no inbound traffic is allowed after the release of web-1",
    );
  });

  it.each([
    ["web-1 --free 10.30.0.1", 6, "web-1 still reports 10.30.0.1/32"],
    ["web-1 --free 10.30.0.9", 6, "does not deny 10.30.0.9/32"],
    ["web-1 --free 10.30.0.0/24", 2, "write one address"],
    ["web-1 --free fd00::/32", 2, "write one address"],
    ["web-2 --free 10.30.0.1", 6, "web-2 is not quarantined"],
    ["role=web --free 10.30.0.1", 2, "the id of one quarantined workload"],
    ["web-1 --free 10.30.0.1 --release", 2, "--release"],
  ])("`quarantine %s` exits with %i", async (line, code, message) => {
    expect(await cli(`quarantine ${line}`)).toEqual({
      code,
      text: expect.stringContaining(message),
    });
  });

  it("frees an address of a deregistered workload, and keeps its unit and its forensics host", async () => {
    await json("quarantine web-1 --allow lab-1");
    await json("workload deregister web-1 --override test");
    const [units] = await documents();
    await json("quarantine web-1 --free 10.30.0.1");
    expect(await json("quarantine --list")).toMatchObject({
      quarantines: [{ workload: "web-1", addresses: [], allowedWorkloads: ["lab-1"] }],
    });
    expect((await documents())[0]).toEqual(units);
  });
});

it("quarantines a host that has left enforced mode but still has its mark", async () => {
  await using own = await ControlPlane.start({ separate: true });
  const must = (line: string) => own.must(line.split(" "));
  const web = async () => JSON.parse(await must("get workloads --json")).workloads[0];
  await must(`workload admit web-1 ${ADMITTED.join(" ")}`);
  await own.must(["apply", "-f", "-"], WEB_UNIT);
  await must("mode web-1 enforced --expect-closed 1");
  const isMarked = async () => (await api(own.bus).call("workload.list", {})).workloads[0].enforced;
  await expect.poll(isMarked, { timeout: 60_000 }).toBe(true);
  // The renderer clears the mark, a moment after the commit.
  await own.stop(["renderer"]);
  await must("mode web-1 simulation");

  expect(JSON.parse(await must("quarantine web-1 --json")).enforced).toEqual(["web-1"]);
  expect(await own.process("version-keeper").page("/metrics")).toMatch(
    /^ringwall_api_failures_total\{.*code="refused".* 1$/m,
  );
  await own.startAll();
  await must("quarantine web-1 --release");
  await expect.poll(web, { timeout: 60_000 }).toMatchObject({ mode: "simulation" });
});
