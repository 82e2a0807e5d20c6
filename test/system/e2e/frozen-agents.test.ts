import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { cleanEnvironment } from "../../support/cli/command.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED } from "../../support/plane/estate.ts";
import { program } from "../../support/programs.ts";
import { LEVEL_1_AGENT } from "../../support/reduced-agents/mains.ts";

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

const ENFORCED = "kind: Inventory\nname: db\nselector: role=db\nmode: enforced\n";
const PODS = "kind: Inventory\nname: pods\nselector: kubernetes.io/namespace=*\nmode: enforced\n";

interface RunningAgent extends AsyncDisposable {
  /** Waits until the agent's nft script contains `text`, and returns the script. */
  script(text: string): Promise<string>;
}

function startAgent(main: string, id: string, stateDir: string, flags: string[]): RunningAgent {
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

function fleetOf(plane: ControlPlane) {
  const start = (main: string, id: string, address: string) =>
    startAgent(main, id, join(plane.directory, id), [
      ...["--nats-url", plane.nats.url, "--keys", plane.nats.keysOf("everything")],
      ...["--addresses", address],
    ]);
  const apply = (text: string, ...flags: string[]) =>
    plane.ringwall(["apply", "-f", "-", "--json", ...flags], text);
  const modesOf = async (text: string, ...flags: string[]) =>
    JSON.parse((await apply(text, ...flags)).stdout).modes;
  const isFrozen = () =>
    eventually(
      "the old agent is reported as frozen",
      () => plane.must(["status"]),
      (text) => /^frozen +old: agent does not support its policy\n +→ upgrade/m.test(text),
      DEADLINE_MS,
    );
  return { start, apply, modesOf, isFrozen };
}

it("an agent of schema level 1 is frozen by ordered rules until they go or it is replaced", {
  timeout: 600_000,
}, async () => {
  await using plane = await ControlPlane.start();
  const { start, apply, modesOf, isFrozen } = fleetOf(plane);
  await using old = start(LEVEL_1_AGENT, "old", "192.0.2.1");
  await using recent = start(program("agent"), "recent", "192.0.2.2");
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
  expect(explained.stdout).toContain("the agent of old does not support these rules");

  // The command ends once both agents have acknowledged the policy, which they only write to files.
  const deleted = await plane.ringwall(["delete", "ruleset", "keep-lab-out", "--wait=120"]);
  expect(deleted.stderr).toContain("old: not enforcing");
  expect(await old.script("10.8.0.0/14")).not.toContain("10.9.0.0/16");

  const again = await apply(GUARDRAIL, "--expect-frozen", "1");
  expect(again.code).toBe(0);
  await isFrozen();
  await old[Symbol.asyncDispose]();
  await using upgraded = start(program("agent"), "old", "192.0.2.1");
  expect(await upgraded.script("10.9.0.0/16")).toContain("10.8.0.0/14");
  await plane.synced(2);
});
