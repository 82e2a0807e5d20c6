import { appendFile, cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create, fromBinary, toBinary, toJsonString } from "@bufbuild/protobuf";
import { type Bus, connectBus } from "@ringwall/bus";
import { FlowFileSchema, ListFlowsRequestSchema, ListFlowsResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { recordFlows } from "../../support/plane/recorded-flows.ts";

const REQUEST = { timeout: 60_000 };

let plane: ControlPlane;
let bus: Bus;
let directory = "";

const ruleset = (port: number) =>
  "kind: Ruleset\nname: db\nscope: {role: [db]}\nrules:\n  - name: sql\n" +
  `    peers: [{workloads: {role: [web]}}]\n    entries: [{protocol: tcp, ports: ["${port}"]}]\n`;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-seen-"));
  plane = await ControlPlane.start({
    separate: true,
    workloads: ["web-1", "db-1"],
    settings: { "version-keeper": { environment: { RINGWALL_GUARD: "7d" } } },
  });
  bus = await connectBus({ ...plane.nats.access, name: "seen-test", prefix: "rw" });
  await plane.must(["workload", "admit", "web-1", ...ADMITTED, "role=web"]);
  await plane.must(["workload", "admit", "db-1", ...ADMITTED, "role=db"]);
  await plane.must(["apply", "-f", "-"], ruleset(5432));
  await plane.synced(2);
  // The agents have reported their addresses. The test supplies the flow data itself.
  await plane.stop(["agent"]);
}, 240_000);

afterAll(async () => {
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

describe("a control plane with --guard 7d", () => {
  it("refuses to enforce until flow data covers the whole window", { tags: "core" }, async () => {
    const early = await plane.ringwall(["mode", "db-1", "enforced"]);
    expect(early).toMatchObject({ code: 3 });
    expect(early.stderr).toContain(
      "flow data for db-1 is incomplete: no flow data exists for this period",
    );
    await recordFlows(bus, 1);
    const shorter = ["mode", "db-1", "enforced", "--since", "90m"];
    const guarded = await plane.ringwall(shorter);
    expect(guarded).toMatchObject({ code: 3 });
    expect(guarded.stderr).toContain("the guard checks the last 7d; --since does not shorten that");
    const preview = await plane.must([...shorter, "--dry-run", "--override", "a new host"]);
    expect(preview).toContain("safe: the change denies no flow seen in 90 min");
    expect(preview).toMatch(/^window: \S+ \d\d:\d\d to \S+ \d\d:\d\d UTC/m);
    await recordFlows(bus);
    const safe = await plane.must(["mode", "db-1", "enforced"]);
    expect(safe).toContain("safe: the change denies no flow seen in 7 days");
  });

  it("shows how often the connections that a plan closes were seen, also from a file", {
    tags: "core",
  }, async () => {
    const at = ["--repo", join(directory, "live"), "--gateway", "site", "--env", "prod"];
    await plane.must(["pull", ...at]);
    const repo = join(directory, "changed");
    await cp(join(directory, "live"), repo, { recursive: true });
    const file = "gateways/site/resources/policy/ruleset/db/ruleset.yaml";
    await writeFile(join(repo, file), ruleset(5433));
    const plan = ["plan", "--repo", repo, "--env", "prod", "--fail-on", "closes-seen"];
    const asked = await plane.ringwall(plan);
    expect(asked).toMatchObject({ code: 1 });
    expect(asked.stdout).toMatch(/closes 1\n.* tcp\/5432 {2}seen 1,204 times in 7 days, last /);
    expect(asked.stdout).toMatch(/not safe: .*\n {2}web-1 → db-1 {2}5432\/tcp {2}1,204 times/);
    const lastHour = await plane.ringwall([...plan, "--since", "1h"]);
    expect(lastHour.stdout).toContain("not safe: the change denies flows seen in 1 h");

    const request = toBinary(ListFlowsRequestSchema, create(ListFlowsRequestSchema, {}));
    const answer = await bus.nc.request(bus.names.api("flow.list"), request, REQUEST);
    const { records, missing } = fromBinary(ListFlowsResponseSchema, answer.data);
    const timeUnixMs = BigInt(Date.now());
    const times = { timeUnixMs, sinceUnixMs: timeUnixMs - 86_400_000n };
    const recorded = join(directory, "flows.json");
    const flows = create(FlowFileSchema, { ...times, records, missing });
    await writeFile(recorded, toJsonString(FlowFileSchema, flows));
    const replayed = await plane.ringwall([...plan, "--recorded", recorded]);
    expect(replayed).toMatchObject({ code: 1 });
    expect(replayed.stdout).toContain("not safe: the change denies flows seen in 1 day");

    const quiet = records.map((each) => ({
      ...each,
      page: each.page && { ...each.page, flows: [] },
    }));
    await writeFile(
      recorded,
      toJsonString(FlowFileSchema, create(FlowFileSchema, { ...times, records: quiet })),
    );
    const within = (since: string) =>
      plane.ringwall([...plan, "--recorded", recorded, "--since", since]);
    expect(await within("2h")).toMatchObject({ code: 0 });
    expect((await within("2d")).stdout).toContain("flow data for 2 days is incomplete");
  });

  it("writes suggested rulesets into a repo, and commits nothing", async () => {
    const at = ["--repo", join(directory, "suggested"), "--env", "prod"];
    await plane.must(["pull", ...at, "--gateway", "site"]);
    const history = await plane.must(["history"]);
    const suggest = ["suggest", "role=db", ...at];
    const [file] = JSON.parse(await plane.must([...suggest, "--json"])).written.added;
    expect(file).toContain("gateways/site/modes/prod/resources/policy/ruleset/seen-");
    expect(await readFile(file, "utf8")).toBe(await plane.must(["suggest", "role=db"]));
    expect(await plane.must(["history"])).toBe(history);
    await plane.must(["lint", "repo", join(directory, "suggested")]);
    expect(await plane.must(["plan", ...at])).toContain("ruleset seen-");
    await appendFile(file, "# reviewed\n");
    expect(await plane.ringwall(suggest)).toMatchObject({ code: 6 });
    expect(await readFile(file, "utf8")).toContain("# reviewed");
    await plane.must(["init", join(directory, "suggested"), "--env", "lab"]);
    const elsewhere = await plane.ringwall([...suggest, "--env", "lab"]);
    expect(elsewhere).toMatchObject({ code: 6, stderr: expect.stringContaining("prod") });
  });

  it("checks outbound rules only against recorded outbound flows, also from a file", async () => {
    const sending = (port: number) =>
      "kind: Ruleset\nname: db-out\nscope: role=db\noutbound:\n" +
      `  - peers: [{workloads: role=web}]\n    entries: [{protocol: tcp, ports: ["${port}"]}]\n`;
    const unknown = await plane.ringwall(["apply", "-f", "-"], sending(5432));
    expect(unknown.stderr).toContain("flow data for db-1 is incomplete: outbound: not recorded");
    await recordFlows(bus, 8, true);
    await plane.must(["apply", "-f", "-"], sending(5432));
    const grouped = await plane.must(["flows", "--outbound", "--group-by", "role"]);
    expect(grouped).toMatch(/^db +web +5432\/tcp +1204/m);

    const repo = ["--repo", join(directory, "outbound"), "--env", "prod"];
    await plane.must(["pull", ...repo, "--gateway", "site"]);
    const file = "outbound/gateways/site/resources/policy/ruleset/db-out/ruleset.yaml";
    await writeFile(join(directory, file), sending(5433));
    const recorded = join(directory, "both.json");
    await plane.must(["flows", "--export", recorded]);
    const plan = await plane.must(["plan", ...repo, "--flows", "--recorded", recorded]);
    expect(plan).toMatch(/not safe: .*\n {2}db-1 → web-1 {2}5432\/tcp outbound {2}1,204 times/);
  });

  it("rejects a window that cannot be checked", async () => {
    for (const [mode, since] of [
      ["enforced", "3m"],
      ["enforced", "15d"],
      ["simulation", "1h"],
    ] as const) {
      const { code, stderr } = await plane.ringwall(["mode", "db-1", mode, "--since", since]);
      expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining("--since") });
    }
  });

  it("refuses a commit that denies a recorded flow, unless it is overridden", {
    tags: "core",
  }, async () => {
    const refused = await plane.ringwall(["apply", "-f", "-"], ruleset(5433));
    expect(refused.stderr).toMatch(/web-1 called db-1 at 5432\/tcp 1204 times, last \d/);
    await plane.must(["apply", "-f", "-", "--override", "the port moves"], ruleset(5433));
    expect(await plane.must(["history"])).toContain("(override: the port moves)");
  });

  it("accepts only commits that close nothing while no flow keeper runs", {
    tags: "core",
  }, async () => {
    await plane.stop(["flow-keeper"]);
    const closing = await plane.ringwall(["apply", "-f", "-"], ruleset(5434));
    expect(closing.stderr).toContain("no flow-keeper responded");
    const repo = ["--repo", join(directory, "live"), "--env", "prod"];
    const plan = await plane.ringwall(["plan", ...repo, "--fail-on", "closes-seen"]);
    expect(plan).toMatchObject({ code: 1 });
    expect(plan.stdout).toContain("closes 1\n");
    expect(plan.stderr).toContain("could not check the change against observed flows");
    const both = ruleset(5433).replace('"5433"', '"5433", "5434"');
    expect(await plane.must(["apply", "-f", "-"], both)).toContain("1 changed");
  });
});
