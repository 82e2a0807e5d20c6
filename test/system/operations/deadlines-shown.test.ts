import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";

const [PAST, SOON, LATER] = ["2020", "2090", "2091"].map((year) => `${year}-03-01T18:00:00Z`);

const ruleset = (expires?: string) => `kind: Ruleset
name: db
scope: role=db
rules:
  - name: sql
    peers: [role=web]
    ports: [5432]
    ${expires === undefined ? "" : `expires: ${expires}`}
`;
const TESTS = `kind: ConnectionTests
name: db
tests: [{ from: role=web, to: db-1, allowed: [5432/tcp] }]
`;

it("the CLI shows deadlines, and an ended rule fails no pipeline", {
  timeout: 240_000,
}, async () => {
  const plane = await ControlPlane.start({ workloads: ["web-1", "web-2", "db-1"] });
  onTestFinished(() => plane.close());
  const run = async (line: string, stdin = "", exit = 0) => {
    const { code, stdout, stderr } = await plane.ringwall(line.split(" "), stdin);
    expect({ line, code, stderr }).toMatchObject({ code: exit });
    return (stderr + stdout).replace(/\s+/g, " ");
  };
  for (const id of ["web-1", "web-2", "db-1"])
    await plane.must(["workload", "admit", id, ...ADMITTED, `role=${id.slice(0, -2)}`]);
  await plane.must(["apply", "-f", "-"], ruleset());
  await plane.synced(3);
  await plane.must(["mode", "db-1", "enforced"]);
  await plane.must(["apply", "-f", "-"], TESTS);

  expect(await run("apply -f -", ruleset("2h"), 3)).toMatch(/is a duration.*write expires: 20\S+Z/);
  const limited = await run("apply -f - --wait", ruleset(SOON));
  expect(limited).toContain(`from ${SOON}, closes 1 role=web (2) → role=db (1) tcp/5432`);
  expect(limited).toContain(`passes only until ${SOON}`);
  expect(await run("apply -f - --dry-run", ruleset(LATER))).toContain(
    `db/sql: until ${LATER} (was: until ${SOON})`,
  );
  expect(await run("matrix")).toContain(`until ${SOON}`);
  const allow = "allow web-1 db-1:8080 --for 2h --message OPS-12";
  expect(await run(`${allow} --wait`)).toMatch(/web-1 → role=db \(1\) tcp\/8080 until 20\S+Z/);
  const [{ id }] = JSON.parse(await plane.must(["get", "grants", "--json"])).grants;
  expect(await run("explain web-1 db-1:8080/tcp")).toMatch(/allowed until 20\S+Z, then denied/);
  expect(await run("explain web-1 db-1")).toContain(`allowed until ${SOON}, then denied`);
  expect(await run("get rulesets")).toContain(`sql (until ${SOON})`);
  expect(await run("get policy db-1")).toContain(SOON);
  expect(await run("matrix")).toMatch(/8080\/tcp \(until 20\S+Z, then 5432\/tcp\)/);
  expect(await run("test --rules-only")).toContain(`passes only until ${SOON}`);
  for (const line of [
    "get workloads",
    "get inventory",
    "label db-1 team=a",
    "get inventory -o yaml",
  ])
    expect(await run(line)).not.toContain("ringwall/workload");
  const { version } = JSON.parse(await plane.must(["get", "policy", "db-1", "--json"])).policy;
  await run(`delete grant ${id} --wait`);
  expect(await run("history db-1 --limit 1")).toContain(`remove rule grant.${id}/access/tcp`);
  expect(await run(`get policy db-1 --version ${version}`)).toContain(
    `grant.${id}/access 8080/tcp`,
  );

  const repo = join(plane.directory, "repo");
  const at = `--repo ${repo} --env prod`;
  await run(`pull ${at} --gateway site`);
  const file = join(repo, "gateways/site/resources/policy/ruleset/db/ruleset.yaml");
  await writeFile(file, ruleset());
  expect(await run(`plan ${at} --fail-on opens`, "", 1)).toContain(`from ${SOON}, opens 1`);
  await writeFile(file, ruleset("2h"));
  expect(await run(`lint ${repo}`, "", 3)).toMatch(/write expires: 20\S+Z/);
  await writeFile(file, ruleset(PAST));
  expect(await run(`apply ${at} --override over --wait`)).toContain("warning[rule-ended]");

  const estate = join(plane.directory, "estate.json");
  await run(`get workloads --export ${estate}`);
  for (const line of [`lint ${file}`, `lint repo ${repo} --estate ${estate}`, `plan ${at} --check`])
    expect(await run(line)).toContain("ruleset.yaml:8: warning[rule-ended]");
  expect(await run(`apply ${at}`)).toContain("nothing changed");
  expect(await run("label web-2 team=b")).toContain("warning[test-failed]");
  expect(await run("test --rules-only", "", 1)).toContain(`it ended at ${PAST}`);
  expect(await run("explain web-1 db-1:5432/tcp --expect-verdict denied")).toContain(
    `it ended at ${PAST}`,
  );
  expect(await run("get policy db-1")).toContain(PAST);
});
