import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";

let plane: ControlPlane;

const ringwall = (...args: readonly string[]) => runAsAdmin(plane, ["--env", "prod", ...args]);
const repo = () => join(plane.directory, "repo");
const write = (path: string, document: object) =>
  writeFile(
    join(repo(), "gateways/site/resources", path),
    JSON.stringify({ name: "example-site", ...document }),
  );

async function must(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await ringwall(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function declare(
  interfaces: readonly string[],
  domain: string,
  ...tests: readonly object[]
): Promise<void> {
  await write("policy/ruleset/example-site/ruleset.yaml", {
    kind: "Ruleset",
    scope: "role=db",
    rules: [{ name: "vpn", peers: [{ cidr: "10.9.0.0/24" }], interfaces, entries: ["tcp/9100"] }],
    outbound: [{ name: "api", peers: [{ domain }], entries: ["tcp/443"] }],
  });
  await write("tests/connection-tests/example-site/connection-tests.yaml", {
    kind: "ConnectionTests",
    tests,
  });
}

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: ["db-1"] });
  await must("workload", "admit", "db-1", ...ADMITTED, "role=db");
  await must("init", repo(), "--gateway", "site");
  await declare(["wg*"], "api.example.com");
  await must("apply", "--repo", repo());
  await plane.synced(1);
  await eventually(
    "db-1 has an address",
    () => must("get", "workloads", "--json"),
    (text) => text.includes("10.30.0.1"),
    60_000,
  );
  await must("mode", "db-1", "enforced", "--wait=60");
  await must("workload", "admit", "vm", "role=db", "--host", "db-1");
  await must("pull", "--repo", repo(), "--yes");
}, 300_000);

afterAll(() => plane?.[Symbol.asyncDispose]());

it("explain names the interfaces, and answers for a given one", async () => {
  const asked = ["explain", "10.9.0.7", "db-1", "9100/tcp"];
  expect(await must(...asked)).toContain("ALLOWED through wg*");
  await must(...asked, "--interface", "eth0", "--expect-verdict", "denied");
  expect(await ringwall(...asked, "--interface", "a b")).toMatchObject({ code: 2 });
});

it("explain takes a name, but not a workload's host name", async () => {
  await must("explain", "db-1", "api.example.com", "443/tcp", "--expect-verdict", "allowed");
  await must("explain", "db-1", "domain:vm.lab", "443/tcp", "--expect-verdict", "denied");
  expect((await ringwall("explain", "db-1", "vm.lab", "443/tcp")).stderr).toContain(
    "did you mean vm?",
  );
});

it("get policy and matrix show names and interfaces", async () => {
  for (const text of [await must("get", "policy", "db-1"), await must("matrix")]) {
    expect(text).toContain("9100/tcp through wg*");
    expect(text).toContain("api.example.com");
  }
});

it("plan lists changed names and interfaces, and warns about guests", async () => {
  await declare(["wg0"], "*.example.net");
  const { code, stdout, stderr } = await ringwall(
    "plan",
    "--repo",
    repo(),
    "--flows",
    "--fail-on",
    "opens-outside",
  );
  expect(code, stderr).toBe(1);
  expect(stdout).toContain("tcp/9100 through wg*, except through wg0");
  expect(stdout).toMatch(
    /opens 1 .*\n.* → \*\.example\.net .*\ncloses 1 .*\n.* → api\.example\.com /,
  );
  expect(stderr).toMatch(/ruleset\.yaml.*matches nothing for guests: vm/);
});

it.each([
  ["10.9.0.7", "db-1", "allowed through wg*"],
  ["db-1", "domain:api.example.com", "passes from db-1 to api.example.com"],
  ["db-1", "outside", "by a domain name"],
  ["db-1", "vm.lab", "write domain:vm.lab"],
  ["db-1", "domain:a..b", "has no valid name"],
  ["domain:example.com", "db-1", "only the destination"],
])("apply refuses a test that denies %s to %s", async (from, to, message) => {
  await declare(["wg*"], "api.example.com", { from, to, denied: ["443/tcp", "9100/tcp"] });
  expect(await ringwall("apply", "--repo", repo())).toMatchObject({
    code: 3,
    stderr: expect.stringContaining(message),
  });
});

it("a quarantine overrides names and interfaces", async () => {
  await must("quarantine", "db-1");
  await must("explain", "db-1", "api.example.com", "443/tcp", "--expect-verdict", "denied");
  await must("explain", "10.9.0.7", "db-1", "9100/tcp", "--expect-verdict", "denied");
});
