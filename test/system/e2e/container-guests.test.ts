import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { ContainerNameSchema, EnforcementMode, type InventoryReport } from "@ringwall/wire";
import { containerGuestId } from "@ringwall/wire/node";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";
import { chained } from "../../support/vitest/chained.ts";

const DEADLINE_MS = 90_000;
const [WEB, DB] = ["10.88.1.2", "10.88.1.3"];
const [WEB_ID, DB_ID] = ["shop_web_hv-1", "shop_db_hv-1"];

const SHOP = `kind: Containers
name: shop
project: shop
hosts: role=docker
labels: { env: prod }
mode: enforced
`;

const RULES = `kind: Ruleset
name: db
scope: compose/project=shop compose/service=db
rules:
  - peers: [{ workloads: compose/service=web env=prod }]
    entries: [tcp/5432]
---
kind: Ruleset
name: web
scope: compose/project=shop compose/service=web
rules:
  - peers: [{ cidr: 10.99.0.0/16 }]
    entries: [tcp/443]
`;

interface Listed {
  readonly id: string;
  readonly state: string;
  readonly detail: string;
  readonly mode: string;
  readonly labels: readonly { key: string; value: string; source: string }[];
  readonly services: readonly string[];
  readonly outbounds: readonly string[];
}

let plane: ControlPlane;
let one: GuestHost;
/** Its agent lacks the fact `containers`. */
let old: GuestHost;

beforeAll(async () => {
  plane = await ControlPlane.start();
  one = new GuestHost("hv-1", plane.nats.url, plane.directory);
  old = new GuestHost("hv-2", plane.nats.url, plane.directory);
  await ringwall(["workload", "admit", one.id, "role=docker", "--key", AGENT_KEY]);
  await ringwall(["workload", "admit", old.id, "role=other", "--key", AGENT_KEY]);
  await one.start({ facts: { containers: "followed" } });
  await old.start();
  await Promise.all([one.connect(), old.connect()]);
}, 240_000);

afterAll(async () => {
  for (const part of [one, old, plane]) await part?.[Symbol.asyncDispose]();
});

async function ringwall(args: readonly string[], wantedCode = 0): Promise<string> {
  const { code, output } = await runAsAdmin(plane, args);
  expect(code, output).toBe(wantedCode);
  return output;
}

async function apply(text: string, flags: readonly string[] = [], code = 0): Promise<string> {
  const file = join(plane.directory, "documents.yaml");
  await writeFile(file, text);
  return ringwall(["apply", "-f", file, ...flags], code);
}

function run(
  host: GuestHost,
  name: string,
  address: string | undefined,
  details: Partial<InventoryReport> = {},
): Promise<void> {
  const [project = "", service = ""] = name.split("/");
  const container = create(ContainerNameSchema, { project, service });
  return host.setGuest(containerGuestId(host.id, container), address, { container, ...details });
}

async function workloads(): Promise<Listed[]> {
  const text = await ringwall(["get", "workloads", "--json"]);
  return (JSON.parse(text) as { workloads: Listed[] }).workloads;
}

function listed(id: string, isWanted: (found: Listed | undefined) => boolean) {
  const read = async () => (await workloads()).find((each) => each.id === id);
  return eventually(`${id}: ${isWanted}`, read, isWanted, DEADLINE_MS);
}

const synced = (id: string) => listed(id, (found) => found?.state === "SYNCED");

function rulesAt(address: string): string {
  const policy = one.rulesOf(address);
  if (typeof policy !== "object") return String(policy);
  if (policy.mode !== EnforcementMode.ENFORCED) return "everything";
  if (policy.orderedRules.length > 0) return "quarantined";
  return policy.inboundRules.flatMap(({ peerCidrs }) => peerCidrs).join();
}

function until(address: string, wanted: string): Promise<unknown> {
  const isWanted = (found: string) => found === wanted;
  return eventually(`${address}: ${wanted}`, async () => rulesAt(address), isWanted, DEADLINE_MS);
}

describe("container guests", { timeout: 240_000 }, () => {
  chained();

  it("are registered only for an admitted project on a selected host", async () => {
    const annotations = { "config.aether.io/upstreams": "bank/vault" };
    await run(one, "shop/db", DB, { services: ["shop/db"], annotations });
    await run(one, "shop/web", WEB);
    await run(one, "blog/web", "10.88.1.9");
    await run(old, "shop/web", "10.88.2.2");
    await apply(`${SHOP}---\n${RULES}`, ["--wait=90"]);
    await until(DB, `${WEB}/32`);
    const all = await workloads();
    expect(all.map(({ id }) => id)).toEqual(["hv-1", "hv-2", DB_ID, WEB_ID]);
    expect(all[2]).toMatchObject({
      mode: "enforced",
      services: [],
      outbounds: [],
      labels: [
        { key: "compose/project", value: "shop", source: "container" },
        { key: "compose/service", value: "db", source: "container" },
        { key: "env", value: "prod", source: expect.stringContaining("containers shop") },
      ],
    });
    expect(await ringwall(["get", "containers"])).toMatch(/shop +shop +role=docker +env=prod/);
  });

  it("keep their document through a pull, and a plan shows what an edit of it closes", async () => {
    const repo = ["--repo", join(plane.directory, "repo"), "--gateway", "site", "--env", "prod"];
    await ringwall(["pull", ...repo]);
    await ringwall(["plan", ...repo, "--check"]);
    const file = "repo/gateways/site/resources/policy/containers/shop/containers.yaml";
    await writeFile(join(plane.directory, file), SHOP.replace("env: prod", "env: test"));
    const { output } = await runAsAdmin(plane, ["plan", ...repo, "--flows"]);
    expect(output).toContain("containers shop");
    expect(output).toMatch(/closes.*5432/s);
  });

  it("serve once the document gives them a namespace", async () => {
    await apply(`${SHOP}namespace: shop\n`);
    await listed(DB_ID, (found) => found?.services.join() === "shop/db");
  });

  it("take no existing id, and their host says so", async () => {
    await ringwall(["workload", "admit", "shop_cache_hv-1", "role=other"]);
    await run(one, "shop/cache", "10.88.1.4");
    const host = await listed("hv-1", (found) => found?.state === "DEGRADED");
    expect(host?.detail).toContain("shop_cache_hv-1: another workload has this id");
    await run(one, "shop/cache", undefined, { container: undefined });
    await ringwall(["workload", "deregister", "shop_cache_hv-1"]);
    await synced("hv-1");
  });

  it("come back after their record is lost", async () => {
    await ringwall(["workload", "deregister", WEB_ID]);
    await synced(WEB_ID);
    await until(DB, `${WEB}/32`);
  });

  it("stay quarantined through down and up", async () => {
    await ringwall(["quarantine", WEB_ID, "--wait=90"]);
    await run(one, "shop/web", undefined);
    await run(one, "shop/web", "10.88.1.7");
    await until("10.88.1.7", "quarantined");
    await ringwall(["quarantine", WEB_ID, "--release", "--wait=90"]);
    await run(one, "shop/web", WEB);
    await until(DB, `${WEB}/32`);
  });

  it("hold up a rollout on a host whose agent is too old", async () => {
    const { code, output } = await runAsAdmin(plane, ["label", "hv-2", "role=docker", "--wait=3"]);
    expect(code, output).not.toBe(0);
    const host = await listed("hv-2", (found) => found?.state === "DEGRADED");
    expect(host?.detail).toBe(
      "containers not followed: the agent does not support containers; upgrade it",
    );
    await synced("shop_web_hv-2");
  });

  it("leave with their host", async () => {
    await ringwall(["workload", "deregister", "hv-2", "--override", "test"]);
    await listed("shop_web_hv-2", (found) => found === undefined);
  });

  it("stay enforced without their document, as nobody's peer, until a commit weakens them", async () => {
    const refusal = await runAsAdmin(plane, ["delete", "containers", "shop"]);
    expect(refusal.output).toContain("--expect-closed 1");
    const output = await ringwall([
      "delete",
      "containers",
      "shop",
      "--expect-closed",
      "1",
      "--wait=90",
    ]);
    expect(output).toContain("2 workloads still enforced");
    expect([rulesAt(DB), rulesAt(WEB)]).toEqual(["", "10.99.0.0/16"]);
    await run(one, "shop/new", "10.88.1.8");
    await ringwall(["mode", "compose/project=shop", "visibility", "--expect", "2"]);
    await listed(DB_ID, (found) => found === undefined);
    await listed(WEB_ID, (found) => found === undefined);
    expect((await workloads()).filter(({ id }) => id.startsWith("shop_new"))).toEqual([]);
  });
});
