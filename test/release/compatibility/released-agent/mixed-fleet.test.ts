import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { cleanEnvironment } from "../../../support/cli/command.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { ADMITTED } from "../../../support/plane/estate.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { program } from "../../../support/programs.ts";
import { unpackFixture } from "../stored-state/fixture.ts";
import { unpackRelease } from "./unpack-release.ts";

const DEADLINE_MS = 120_000;

const allow = (cidr: string) => `kind: Ruleset
name: db
scope: role=db
rules: [{peers: [{cidr: ${cidr}}], entries: [{protocol: tcp, ports: ["5432"]}]}]
`;
const GUARDRAIL = `kind: Ruleset
name: keep-lab-out
tier: admin
scope: role=db
rules: [{action: deny, peers: [{cidr: 10.9.0.0/16}], entries: [{protocol: any}]}]
`;

const VPN = `kind: Ruleset
name: vpn
scope: role=db
rules: [{peers: [{cidr: 100.64.0.0/10}], interfaces: [wg0], entries: [tcp/9100]}]
outbound: [{peers: [{domain: "*.example.net"}], entries: [tcp/443]}]
`;

const ENFORCED = "kind: Inventory\nname: db\nselector: role=db\nmode: enforced\n";
const PODS = "kind: Inventory\nname: pods\nselector: kubernetes.io/namespace=*\nmode: enforced\n";

interface RunningAgent extends AsyncDisposable {
  /** Waits until the agent's nft script contains `text`, and returns the script. */
  script(text: string): Promise<string>;
}

function startAgent(root: string, id: string, stateDir: string, flags: string[]): RunningAgent {
  const main = root === ROOT ? program("agent") : join(root, "services", "agent", "src", "main.ts");
  const args = [main, "--workload", id, "--state-dir", stateDir, "--backend", "file", ...flags];
  const agent = spawn(process.execPath, args, { env: cleanEnvironment(), stdio: "ignore" });
  const closed = once(agent, "close");
  const read = () => readFile(join(stateDir, "ringwall.nft"), "utf8").catch(() => "");
  return {
    script: (text) => eventually(`${id} has ${text}`, read, (s) => s.includes(text), DEADLINE_MS),
    async [Symbol.asyncDispose]() {
      agent.kill();
      await closed;
    },
  };
}

function removeAfterTest(directory: string): string {
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

function fleetOf(plane: ControlPlane) {
  const start = (root: string, id: string, address: string) =>
    startAgent(root, id, join(plane.directory, id), [
      ...["--nats-url", plane.nats.url, "--keys", plane.nats.keysOf("everything")],
      ...["--addresses", address],
    ]);
  const apply = (text: string, ...flags: string[]) =>
    plane.ringwall(["apply", "-f", "-", "--json", ...flags], text);
  const modesOf = async (text: string, ...flags: string[]) =>
    JSON.parse((await apply(text, ...flags)).stdout).modes;
  const isFrozen = () =>
    eventually(
      "the old agent is reported as too old",
      () => plane.must(["status"]),
      (text) => /^frozen +old: agent too old\n +→ upgrade/m.test(text),
      DEADLINE_MS,
    );
  return { start, apply, modesOf, isFrozen };
}

it("an upgraded agent writes the policy, peers and mode that an earlier release stored", async () => {
  const directory = removeAfterTest(await mkdtemp(join(tmpdir(), "ringwall-upgraded-")));
  await unpackFixture("format-2", directory);
  await using agent = startAgent(ROOT, "db-1", join(directory, "agents", "db-1"), [
    ...["--keys", join(directory, "keys", "agents"), "--addresses", "192.0.2.21/24"],
    ...["--nats-url", `nats://127.0.0.1:${await freePort()}`],
  ]);
  const golden = await readFile(new URL("db-1.golden.nft", import.meta.url), "utf8");
  const meaning = (script: string) =>
    new Set(script.match(/body_\w+|\d+(\.\d+){3}|comment "[^"]*"/g));
  const written = [...meaning(await agent.script("table"))];
  expect(written).toEqual(expect.arrayContaining([...meaning(golden)]));
});

it("a released agent is frozen by ordered rules until they go or it is upgraded", {
  timeout: 600_000,
}, async () => {
  const release = process.env.RINGWALL_RELEASED_AGENT ?? removeAfterTest(await unpackRelease());
  await using plane = await ControlPlane.start();
  const { start, apply, modesOf, isFrozen } = fleetOf(plane);
  await using old = start(release, "old", "192.0.2.1");
  await using recent = start(ROOT, "recent", "192.0.2.2");
  for (const id of ["old", "recent"])
    await plane.must(["workload", "admit", id, "role=db", "--node", ...ADMITTED]);
  await apply(`${allow("10.0.0.0/8")}---\n${ENFORCED}---\n${PODS}`);
  await plane.synced(2);
  // The markers in a node's policy must not freeze its agent.
  expect(await plane.must(["get", "policy", "old", "--json"])).toContain("new-pods:enforced/tcp");
  const before = await old.script("10.0.0.0/8");

  expect(await modesOf(GUARDRAIL, "--dry-run")).toMatchObject({ frozen: ["old"] });
  const refused = await apply(GUARDRAIL);
  expect(refused.code).not.toBe(0);
  expect(JSON.parse(refused.stdout).error).toMatchObject({ frozen: ["old"] });
  expect(await modesOf(GUARDRAIL, "--expect-frozen", "1")).toMatchObject({ frozen: ["old"] });
  expect(await modesOf(allow("10.8.0.0/14"))).toMatchObject({ stillFrozen: ["old"] });
  expect(await recent.script("10.8.0.0/14")).toContain("10.9.0.0/16");
  await isFrozen();
  expect(await old.script("")).toBe(before);
  const explained = await plane.ringwall(["explain", "10.9.0.1", "old", "5432/tcp", "--json"]);
  expect(explained.stdout).toContain("the agent of old is too old for these rules");

  await plane.must(["delete", "ruleset", "keep-lab-out", "--wait=120"]);
  expect(await old.script("10.8.0.0/14")).not.toContain("10.9.0.0/16");

  const again = await apply(GUARDRAIL, "--expect-frozen", "1");
  expect(again.code).toBe(0);
  await isFrozen();
  await old[Symbol.asyncDispose]();
  await using upgraded = start(ROOT, "old", "192.0.2.1");
  expect(await upgraded.script("10.9.0.0/16")).toContain("10.8.0.0/14");
  await plane.synced(2);

  // After a downgrade, the allow rule must not be in force without the deny rule.
  await upgraded[Symbol.asyncDispose]();
  await rm(join(plane.directory, "old", "ringwall.nft"));
  await using downgraded = start(release, "old", "192.0.2.1");
  await isFrozen();
  expect(await downgraded.script("table")).not.toContain("10.8.0.0/14");
});

it("the agent of 0.2.0 is frozen by interfaces and domains, and keeps its denials after a downgrade", {
  timeout: 600_000,
}, async () => {
  const release = removeAfterTest(await unpackRelease("526b281"));
  await using plane = await ControlPlane.start();
  const { start, apply, modesOf, isFrozen } = fleetOf(plane);
  await using old = start(release, "old", "192.0.2.1");
  await plane.must(["workload", "admit", "old", "role=db", ...ADMITTED]);
  await apply(`${allow("10.0.0.0/8")}---\n${ENFORCED}`);
  const before = await old.script("10.0.0.0/8");
  await plane.synced(1);

  const change = `${VPN}---\n${GUARDRAIL}`;
  expect(JSON.parse((await apply(change)).stdout).error).toMatchObject({ frozen: ["old"] });
  expect(await modesOf(change, "--expect-frozen", "1")).toMatchObject({ frozen: ["old"] });
  await isFrozen();
  expect(await old.script("")).toBe(before);

  await old[Symbol.asyncDispose]();
  await using upgraded = start(ROOT, "old", "192.0.2.1");
  expect(await upgraded.script("100.64.0.0/10")).toContain('"wg0"');
  const stored = () => readFile(join(plane.directory, "old", "policy"), "latin1").catch(() => "");
  await eventually("the policy is stored", stored, (text) => text.includes("wg0"), DEADLINE_MS);

  await upgraded[Symbol.asyncDispose]();
  await rm(join(plane.directory, "old", "ringwall.nft"));
  await using downgraded = start(release, "old", "192.0.2.1");
  await isFrozen();
  const script = await downgraded.script("table");
  for (const kept of ["10.0.0.0/8", "10.9.0.0/16", "closed-out"]) expect(script).toContain(kept);
  expect(script).not.toContain("100.64.0.0/10");

  await plane.must(["delete", "ruleset", "vpn"]);
  await plane.synced(1);
});
