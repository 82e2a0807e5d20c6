import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { idleSurvey } from "@ringwall/agent/testing";
import { AGENT_KEY } from "@ringwall/testkit";
import { GuestGapKind } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";

const POLL = { timeout: 60_000, interval: 250 };
const COLUMNS = 80;
const [WEB, VM, DB] = ["172.18.0.2", "10.0.0.7", "10.88.2.2"];

const policy = (ports: string) => `kind: Ruleset
name: db
scope: role=db
rules: [{ name: hosts, peers: [{ workloads: role=host }], entries: [${ports}] }]
---
kind: Ruleset
name: guard
tier: admin
priority: 5
scope: role=db
rules: [{ name: no-web, action: deny, peers: [{ workloads: role=web }], entries: [any] }]
---
kind: Inventory
name: all
selector: role=web|vm|db
mode: enforced
`;
const TESTS = `kind: ConnectionTests
name: guests
tests:
  - { from: web, to: db, denied: [5432/tcp] }
  - { from: db, to: vm, denied: [80/tcp] }
`;

let plane: ControlPlane;
let one: GuestHost;
let two: GuestHost;

/** Runs the CLI in this process, as on a terminal. */
const ringwall = (...args: readonly string[]) => runAsAdmin(plane, args, { columns: COLUMNS });

async function must(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await ringwall(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}

const json = async (...args: readonly string[]) =>
  JSON.parse((await ringwall(...args, "--json")).stdout);

async function apply(text: string, ...args: readonly string[]): Promise<string> {
  const file = join(plane.directory, "input.yaml");
  await writeFile(file, text);
  return must("apply", "-f", file, ...args);
}

beforeAll(async () => {
  plane = await ControlPlane.start({});
  one = new GuestHost("host-1", plane.nats.url, plane.directory);
  two = new GuestHost("host-2", plane.nats.url, plane.directory);
  for (const [at, host] of [one, two].entries()) {
    await must("workload", "admit", host.id, "role=host", "--key", AGENT_KEY);
    await host.start();
    await host.connect();
    host.setAddress(`10.0.0.${at + 1}`);
  }
  const masquerade = { kind: GuestGapKind.MASQUERADED, detail: "it is masqueraded" };
  const findMasquerades = async () => new Map([[WEB, masquerade]]);
  Object.assign(one.guests.backend, { survey: { ...idleSurvey(), findMasquerades } });
  for (const [id, host, address] of [
    ["web", one, WEB],
    ["vm", one, VM],
    ["db", two, DB],
  ] as const) {
    await must("workload", "admit", id, `role=${id}`, "--host", host.id);
    await host.setGuest(id, address);
  }
  await apply(policy("tcp/5432"), "--wait=60", "--expect-closed=2");
}, 180_000);

afterAll(async () => {
  for (const part of [one, two, plane]) await part?.[Symbol.asyncDispose]();
});

it("explain names the host's rule that lets a masqueraded guest past a deny", async () => {
  const asked = ["explain", "web", "db", "5432/tcp"];
  const gaps = [{ kind: "masquerade", workload: "web" }];
  await expect.poll(() => json(...asked), POLL).toMatchObject({ by: "masquerade", gaps });
  const { code, stdout } = await ringwall(...asked, "--expect-verdict", "denied");
  expect(code).toBe(1);
  expect(stdout).toMatch(/^PASSES.*gap: host-1 masquerades web.*db\/hosts.*guard\/no-web/s);
  expect(stdout.split("\n").filter(({ length }) => length > COLUMNS)).toEqual([]);
  await must("explain", "web", "db", "80/tcp", "--expect-verdict", "denied");
});

it("a dry run that opens a port to a host names its masqueraded guests", async () => {
  expect(await apply(policy("tcp/5432, tcp/80"), "--dry-run")).toMatch(/masqueraded.*: web\n/);
});

it("explain does not count on the rules of a moved guest, by name or by address", async () => {
  await must("explain", "db", "vm", "80/tcp", "--expect-verdict", "denied");
  await two.setGuest("vm", VM);
  await one.setGuest("vm");
  const asSource = async () => (await ringwall("explain", "vm", "db", "80/tcp")).stdout;
  await expect.poll(asSource, POLL).toContain("the registry has no address of vm");
  for (const to of ["vm", VM]) {
    const asked = ["explain", "db", to, "80/tcp"];
    const message = expect.stringContaining("ringwall workload admit vm --host host-2");
    expect((await json(...asked)).gaps).toEqual([
      { kind: "not-filtered", workload: "vm", message },
    ]);
    expect(await ringwall(...asked, "--expect-verdict", "denied")).toMatchObject({
      code: 1,
      stdout: message,
    });
  }
});

it("matrix names both guests, and does not count the moved one as enforced", async () => {
  expect(await json("matrix", "--called", "role=vm|db")).toMatchObject({
    called: [
      { key: "db", enforced: 1 },
      { key: "vm", enforced: 0 },
    ],
    guestCaveats: { notFiltered: ["vm"], masqueraded: ["web"] },
  });
});

it("their gaps fail tests, also in an exported fleet, but do not refuse a commit", async () => {
  expect(await apply(TESTS)).toContain("host-1 masquerades web");
  const { failed } = await json("test");
  expect(failed).toHaveLength(2);
  const file = join(plane.directory, "estate.json");
  await must("get", "workloads", "--export", file);
  expect((await json("test", "--estate", file)).failed).toEqual(failed);
});
