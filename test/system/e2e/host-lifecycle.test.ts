// Hosts join, get modes and labels, and leave. Where a message advises a command, the test runs it.
import { create, toBinary } from "@bufbuild/protobuf";
import { joinHost } from "@ringwall/bus";
import { listWorkloads, readLiveTree } from "@ringwall/client";
import { parseJoinToken } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { LeaseBatchSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { splitShellWords } from "../../../packages/base/text-formats/src/shell-words.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { PatientOperator } from "../../support/plane/patient-operator.ts";

const RULES =
  "{ kind: Ruleset, name: all, scope: '*', tier: baseline, rules: [{ peers: [10.9.0.0/16], ports: [22] }] }";

let plane: ControlPlane;

const words = (line: string) => splitShellWords(line).words;
const attempt = (line: string, stdin = "") => plane.ringwall(words(line), stdin);
const must = (line: string, stdin = "") => plane.must(words(line), stdin);
const json = async (line: string, stdin = "") => JSON.parse(await must(`${line} --json`, stdin));
const view = async (id: string) =>
  (await json("get workloads")).workloads.find((each) => each.id === id);
const labelsOf = async (id: string) =>
  (await view(id)).labels.map(({ key, value }) => `${key}=${value}`);
const modesOf = (...ids: string[]) => Promise.all(ids.map(async (id) => (await view(id)).mode));
const records = async (id: string) =>
  (await listWorkloads(new PatientOperator(plane.bus), [id])).workloads;
const token = (terms: string) => must(`token create ${terms}`);
const join = (id: string, disk: string, line: string) =>
  attempt(`agent join --workload ${id} --state-dir ${plane.directory}/${disk}`, line);
const joinAs = (id: string, line: string) =>
  joinHost({ text: parseJoinToken(line), workloads: [id] });

/** Returns the last command that a refusal advises. */
function advice({ code, stderr }): string {
  expect(code, stderr).not.toBe(0);
  const commands = stderr.replace(/\s+/g, " ").split("ringwall ");
  expect(commands.length, stderr).toBeGreaterThan(1);
  return commands.at(-1).replace(/ \([a-z-]+\) ?$/, "");
}

async function untilEnforcedFlag(id: string): Promise<void> {
  const read = () => records(id);
  await eventually(`the flag of ${id}`, read, ([record]) => record?.enforced);
}

function shutDown(id: string): void {
  const batch = create(LeaseBatchSchema, { workloads: [id], shuttingDown: [id] });
  plane.bus.nc.publish(plane.bus.names.lease, toBinary(LeaseBatchSchema, batch));
}

const untilRemoved = (id: string) =>
  expect.poll(() => view(id), { timeout: 30_000 }).toBe(undefined);

beforeAll(async () => {
  plane = await ControlPlane.start();
  await must("apply -", RULES);
}, 180_000);

afterAll(() => plane?.close());

describe("a group's mode", () => {
  it("holds for a host that joins later", async () => {
    const stored = await must(advice(await attempt("mode role=late enforced")));
    expect(stored).toContain("Inventory mode-role-late gives it to later matches too");
    await joinAs("late-1", await token("--id late-1 --labels role=late"));
    expect(await modesOf("late-1")).toEqual(["enforced"]);
    expect(await must("explain 10.9.0.1 late-1 22")).toContain(
      "the mode enforced of late-1 comes from inventory mode-role-late",
    );
    await untilEnforcedFlag("late-1");
    await must("mode role=late visibility --expect 1");
    await expect.poll(() => modesOf("late-1")).toEqual(["visibility"]);
  });

  it.each([
    ["a", [0, 1, 2]],
    ["b", [2, 1, 0]],
    ["c", [1, 2, 0]],
  ])("does not depend on the order of the commands: %s", async (name, order) => {
    const ids = [1, 2, 3].map((number) => `${name}-${number}`);
    for (const [at, id] of ids.entries())
      await must(`workload admit ${id} group=${name} ${at < 2 ? `part=${name}` : ""}`);
    const commands = [
      `${ids[0]} visibility`,
      `part=${name} enforced`,
      `group=${name} simulation`,
    ].map((each) => `mode ${each}`);
    for (const at of order)
      await must(at === 0 ? commands[0] : advice(await attempt(commands[at])));
    await expect.poll(() => modesOf(...ids)).toEqual(["visibility", "enforced", "simulation"]);
  });

  it("is refused if ids keep members out of it, and replaces those on request", async () => {
    for (const id of ["old-1", "old-2"]) {
      await must(`workload admit ${id} role=old`);
      await must(`mode ${id} simulation`);
    }
    await must("label old-2 rack=r7");
    const { code, stderr } = await attempt("mode role=old enforced --expect 2");
    expect(stderr).toContain("stays simulation, as set by id: old-1, old-2");
    expect(code).toBe(6);
    await must("mode role=old enforced --expect 2 --replace");
    expect(await modesOf("old-1", "old-2")).toEqual(["enforced", "enforced"]);
    expect(await labelsOf("old-2")).toContain("rack=r7");
    expect(await must("get inventory")).not.toContain("old-1");
  });

  it("leaves a quarantined member enforced until its release", async () => {
    for (const id of ["held-1", "held-2"]) await must(`workload admit ${id} role=held`);
    await must("mode role=held enforced --expect 2");
    await must("quarantine held-1");
    expect(await must("mode role=held simulation --expect 2")).toContain(
      "enforced until released from quarantine: held-1",
    );
    await expect.poll(() => modesOf("held-1", "held-2")).toEqual(["enforced", "simulation"]);
    await must("quarantine held-1 --release");
    await expect.poll(() => modesOf("held-1")).toEqual(["simulation"]);
  });

  it("is refused for a label that another selector sets, which it would not see", async () => {
    await must("workload admit team-1 team=reports");
    const [command, document] = advice(await attempt("label team=reports tier=gold")).split(
      " <<< ",
    );
    await must(command.replace(" --dry-run", ""), words(document)[0]);
    const direct = advice(await attempt("mode tier=gold enforced --expect 1"));
    await must(advice(await attempt(direct)));
    expect(await modesOf("team-1")).toEqual(["enforced"]);
  });
});

it("the advice for a selector that replaces its own label causes no warning", async () => {
  await must("workload admit moved-1 role=before");
  const [command, document] = advice(await attempt("label role=before role=after")).split(" <<< ");
  const { stderr } = await plane.succeed(
    words(command.replace(" --dry-run", "")),
    words(document)[0],
  );
  expect(stderr).not.toContain("warning");
  expect(await labelsOf("moved-1")).toEqual(["role=after"]);
});

describe("an identity", () => {
  it("is not taken over by a second machine, unless the token is for that", async () => {
    expect((await join("one", "one-a", await token("--id one"))).code).toBe(0);
    const second = await token("--id one --labels second=token");
    const refused = await join("one", "one-b", second);
    expect(refused.stderr).toContain("is in use by another host");
    const { tokens } = await json("token list");
    expect(tokens.find(({ labels }) => labels.second)).toMatchObject({ used: 0, state: "open" });
    const replaced = await join("one", "one-b", await must(advice(refused)));
    expect(replaced.stdout).toContain("one has joined");
    expect((await join("one", "one-a", second)).code).toBe(5);
  });

  it("is kept when `agent join` is repeated, with a used, a new or an expired token", async () => {
    const line = await token("--id again");
    await join("again", "again", line);
    const keys = async () => (await records("again"))[0].keys;
    const before = await keys();
    const expiring = await token("--id again --expires 2s");
    await expect.poll(() => must("token list"), { timeout: 30_000 }).toContain("expired");
    for (const each of [line, await token("--id again"), expiring]) {
      const { code, stdout, stderr } = await join("again", "again", each);
      expect(stdout, stderr).toContain("again has already joined");
      expect(code).toBe(0);
    }
    expect(await keys()).toEqual(before);
    await must("agent revoke again");
    expect((await join("again", "again", line)).code).toBe(5);
  });

  it("passes no label, mode or service on to the next holder of its id", async () => {
    const line = await token(
      "--ids 'web-*' --uses 9 --labels role=web --namespace shop --services none",
    );
    await joinAs("web-3", line);
    await must("label web-3 role=dba");
    await must("mode web-3 enforced");
    await must("workload admit web-3 --services shop/api");
    await untilEnforcedFlag("web-3");
    const refused = await attempt("workload deregister web-3");
    expect(refused.stderr).toContain("web-3 can still log in");
    expect(await must("workload deregister web-3 --override gone")).toContain(
      "deleted the labels and modes of Inventory web-3",
    );
    await joinAs("web-3", line);
    expect(await view("web-3")).toMatchObject({ mode: "visibility", allowedServices: [] });
    expect(await labelsOf("web-3")).toEqual(["role=web"]);
  });

  it("keeps what a repo declares for the id, and a quarantine", async () => {
    const repo = `${plane.directory}/repo`;
    await must(`init ${repo}`);
    const csv = "Hostname,Role\nkept-1,cache\n";
    const place = `--repo ${repo} --env ${await environment()}`;
    await must(`import csv - ${place}`, csv);
    await must(`apply ${place} --override test`);
    const line = await token("--ids 'kept-*' --uses 9");
    for (const id of ["kept-1", "kept-2"]) {
      await joinAs(id, line);
      await must(`label ${id} access=admin fleet=kept`);
    }
    await must("quarantine kept-2");
    const command = advice(await attempt("workload deregister fleet=kept"));
    expect(await must(`${command} --override gone`)).toMatch(
      /a repo declares .*Inventory kept-1$/m,
    );
    for (const id of ["kept-1", "kept-2"]) await joinAs(id, line);
    expect(await labelsOf("kept-1")).toEqual(["role=cache"]);
    expect(await labelsOf("kept-2")).toContain("ringwall/quarantine=kept-2");
    expect(await modesOf("kept-2")).toEqual(["enforced"]);
    await must("quarantine kept-2 --release");
    expect(await labelsOf("kept-2")).toEqual([]);
  });

  it("can be admitted again with its key, after a deregistration by mistake", async () => {
    const { key } = await joinAs("oops", await token("--id oops"));
    await must("workload deregister oops --override mistake");
    await must(`workload admit oops --key ${key.publicKey}`);
    await plane.stop();
    await plane.startAll();
    await must("label oops is=back");
    expect((await records("oops"))[0].keys).toEqual([key.publicKey]);
  });

  it("stays taken while a rollback could bring its labels back", async () => {
    await must("workload admit pending-1");
    await must("label pending-1 access=admin --confirm-within 10m");
    const refused = await attempt("workload deregister pending-1");
    expect(refused.stderr).toContain("awaits confirmation");
    await must("confirm");
    await must("workload deregister pending-1");
    expect(await must("get inventory")).not.toContain("pending-1");
  });
});

async function environment(): Promise<string> {
  return (await readLiveTree(new PatientOperator(plane.bus))).environment;
}

describe("a disposable host", () => {
  const terms = (name: string) => `--ids '${name}-*' --uses 2 --disposable --labels role=${name}`;
  const comeBack = (id: string, login) =>
    joinHost({
      text: { url: plane.nats.url, prefix: plane.bus.names.prefix, login },
      workloads: [id],
      key: login.key,
      returns: true,
      timeoutMs: 5000,
    });

  it("returns with its labels although its token is used up, but not once that is revoked", async () => {
    const line = await token(terms("back"));
    const login = await joinAs("back-1", line);
    await joinAs("back-2", line);
    await must("label back-1 trust=low");
    shutDown("back-1");
    await untilRemoved("back-1");
    await expect(comeBack("back-9", login)).rejects.toThrow("did not join as that");
    await comeBack("back-1", login);
    expect(await labelsOf("back-1")).toEqual(["role=back", "trust=low"]);
    shutDown("back-1");
    await untilRemoved("back-1");
    await must(`token revoke ${parseJoinToken(line).login.key.publicKey}`);
    await expect(comeBack("back-1", login)).rejects.toThrow("token-revoked");
  });

  it("does not return over its replacement, nor after it was deregistered", async () => {
    const line = await token(terms("swap"));
    const first = await joinAs("swap-1", line);
    await must("label swap-1 access=admin");
    await expect(joinAs("swap-1", line)).rejects.toThrow("once that host has stopped");
    shutDown("swap-1");
    const second = await eventually(
      "a free id",
      () => joinAs("swap-1", line).catch(() => undefined),
      Boolean,
    );
    await expect(comeBack("swap-1", first)).rejects.toThrow("id-taken");
    expect(await labelsOf("swap-1")).toEqual(["role=swap"]);
    await must("workload deregister swap-1 --override gone");
    await expect(comeBack("swap-1", second)).rejects.toThrow("key-revoked");
  });

  it("is the only kind that leaves or returns", async () => {
    const login = await joinAs("stay-1", await token("--id stay-1"));
    await joinAs("go-1", await token(terms("go")));
    for (const id of ["stay-1", "go-1"]) shutDown(id);
    await untilRemoved("go-1");
    expect((await view("stay-1")).presence).toBe("live");
    await expect(comeBack("stay-1", login)).rejects.toThrow("did not join as that");
  });

  it("cannot leave a quarantine", async () => {
    const line = await token(terms("bad"));
    await joinAs("bad-1", line);
    await must("quarantine bad-1");
    shutDown("bad-1");
    await expect.poll(async () => (await view("bad-1")).presence).toBe("expired");
    const replacement = { text: parseJoinToken(line), workloads: ["bad-1"], timeoutMs: 3000 };
    await expect(joinHost(replacement)).rejects.toThrow("a quarantine or an outage");
    expect(await labelsOf("bad-1")).toContain("ringwall/quarantine=bad-1");
    await must("quarantine bad-1 --release");
    await untilRemoved("bad-1");
  });
});

describe("an import", () => {
  const csv = (env: string) => `Hostname,IP,Env\nfile-1,10.1.1.1,${env}\n`;

  it("gives way to the addresses that an agent reports", async () => {
    await must("import csv - --apply", "Hostname,IP\nknown-1,10.1.1.9\n");
    await join("known-1", "known-1", await token("--id known-1"));
    expect((await view("known-1")).addresses).toEqual(["10.1.1.9"]);
    const state = `${plane.directory}/known-1`;
    const flags = `--workload known-1 --state-dir ${state} --keys ${state}/keys --backend file`;
    const agent = await plane.add("agent", words(`${flags} --addresses 10.1.2.9,2001:db8::9`));
    onTestFinished(() => agent.stop());
    const addresses = async () => (await view("known-1")).addresses;
    await expect.poll(addresses, { timeout: 60_000 }).toEqual(["10.1.2.9", "2001:db8::9"]);
    await must("import csv - --apply", "Hostname,IP\nknown-1,10.1.1.9\n");
    expect(await addresses()).toEqual(["10.1.2.9", "2001:db8::9"]);
  });

  it("is not applied over later labels and modes", async () => {
    await must("workload admit file-1");
    const apply = async (env: string, flags = "") =>
      attempt(`apply - -m import ${flags}`, await must("import csv -", csv(env)));
    await apply("lab");
    expect((await apply("prod")).code).toBe(0);
    await must("label file-1 trust=low env=lab -m incident");
    await must("mode file-1 simulation");
    const { code, stderr } = await apply("prod");
    for (const edit of ["label trust=low", "label env=lab", "mode simulation"])
      expect(stderr).toContain(`the ${edit} was set`);
    expect(code).toBe(6);
    expect(await labelsOf("file-1")).toEqual(["env=lab", "trust=low"]);
    expect((await apply("prod", "--allow-drift over")).code).toBe(0);
    expect(await labelsOf("file-1")).toEqual(["env=prod"]);
  });
});
