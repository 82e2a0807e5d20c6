import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { addressBytes, DAY_S } from "@ringwall/analysis";
import { names, partitionOf } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  ContainerNameSchema,
  FlowAnswer,
  FlowVerdict,
  StoreFlowsRequestSchema,
  withContainerSubnets,
} from "@ringwall/wire";
import { containerGuestId } from "@ringwall/wire/node";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";
import { chained } from "../../support/vitest/chained.ts";
import { expectToFit } from "./expect-to-fit.ts";

const HOST = "hv-1";
const BY_SERVICE = "compose/project,compose/service";

/** The services of each project, which has the network 172.(18 + its place).0.0/16. */
const PROJECTS = {
  immich: ["immich-server", "immich-machine-learning", "redis", "database"],
  nextcloud: ["app", "db", "redis", "cron", "notify-push"],
  shop: ["web", "api", "db", "backup"],
  paperless: ["webserver", "broker", "db", "gotenberg", "tika"],
  traefik: [""],
};
const ADDRESSES = new Map(
  Object.entries(PROJECTS).flatMap(([project, services], network) =>
    services.map((service, at) => [
      service === "" ? project : `${project}/${service}`,
      `172.${18 + network}.0.${10 + at}`,
    ]),
  ),
);
/** A job that ended before its host had listed it. */
const JOB = "172.20.0.5";

type Call = readonly [from: string, to: string, port: number];

const ALLOWED: readonly Call[] = [
  ["immich/immich-server", "immich/immich-machine-learning", 3003],
  ["immich/immich-server", "immich/redis", 6379],
  ["immich/immich-server", "immich/database", 5432],
  ["nextcloud/app", "nextcloud/db", 3306],
  ["nextcloud/app", "nextcloud/redis", 6379],
  ["nextcloud/cron", "nextcloud/db", 3306],
  ["nextcloud/notify-push", "nextcloud/redis", 6379],
  ["paperless/webserver", "paperless/broker", 6379],
  ["paperless/webserver", "paperless/db", 5432],
  ["paperless/webserver", "paperless/gotenberg", 3000],
  ["paperless/webserver", "paperless/tika", 9998],
  ["shop/web", "shop/api", 80],
  ["shop/api", "shop/db", 5432],
  ["traefik", "immich/immich-server", 2283],
  ["traefik", "nextcloud/app", 80],
  ["traefik", "paperless/webserver", 8000],
  ["traefik", "shop/web", 80],
];
const NOT_ALLOWED: readonly Call[] = [
  ["shop/web", "shop/db", 5432],
  ["shop/api", HOST, 9100],
  [JOB, "shop/db", 5432],
  [JOB, HOST, 9100],
  ["192.168.1.77", HOST, 9100],
  // For another host, the job's address is a real machine.
  [JOB, "nas-1", 2049],
];

function containerOf(name: string) {
  const [project = "", service = ""] = name.split("/");
  return create(ContainerNameSchema, { project, service });
}

const idOf = (name: string): string =>
  ADDRESSES.has(name) ? containerGuestId(HOST, containerOf(name)) : name;

function selectorOf(name: string): string {
  const { project, service } = containerOf(name);
  return `compose/project=${project}${service && ` compose/service=${service}`}`;
}

describe.skipIf(NO_BROWSER !== "")("a host with several Compose projects", () => {
  chained();

  const started = new AsyncDisposableStack();
  let plane: ControlPlane;
  let host: GuestHost;
  let page: Page;

  const run = (name: string, address?: string, more: object = {}) =>
    host.setGuest(idOf(name), address, {
      container: containerOf(name),
      localAddresses: address ? [address] : [],
      ...more,
    });
  const json = async (...args: string[]) => JSON.parse(await plane.must([...args, "--json"]));
  const states = async (...args: string[]): Promise<string[]> =>
    (await json("get", "workloads", ...args)).workloads.map(
      ({ id, state, stopped }) => `${id} ${state}${stopped ? " stopped" : ""}`,
    );
  const open = (search: string) => page.goto(`${new URL(page.url()).origin}/?${search}`);
  const edges = async () =>
    Object.fromEntries(
      await page
        .locator(".edges tbody tr")
        .evaluateAll((rows) => rows.map((row) => [row.cells[0].textContent, row.dataset.kind])),
    );

  /** Stores a workload's page for today, as its gateway would. */
  async function storeFlows(name: string): Promise<void> {
    const nowS = BigInt(Math.floor(Date.now() / 1000));
    const flowOf = (remote: string, port: number) => ({
      source: addressBytes(ADDRESSES.get(remote) ?? remote),
      prefixLength: 32,
      protocol: 6,
      port,
      connections: 12n,
      answer: FlowAnswer.ANSWERED,
      verdict: FlowVerdict.NOT_ALLOWED,
      firstUnixS: nowS,
      lastUnixS: nowS,
    });
    const calls = [...ALLOWED, ...NOT_ALLOWED].filter(([, to]) => to === name);
    const sent = name === "shop/api" ? [flowOf("shop/db", 5432), flowOf(JOB, 8125)] : [];
    const stored = {
      ...{ day: Math.floor(Number(nowS) / DAY_S), id: nowS, parts: 1 },
      ...{ fromUnixS: nowS, outboundFromUnixS: nowS, untilUnixS: nowS },
      flows: calls.map(([from, , port]) => flowOf(from, port)),
      outboundFlows: sent,
    };
    const workload = idOf(name);
    const request = ADDRESSES.has(name)
      ? { workload, host: HOST, guestPage: { ...stored, run: { sinceUnixS: nowS } } }
      : { workload, page: stored };
    const payload = toBinary(StoreFlowsRequestSchema, create(StoreFlowsRequestSchema, request));
    const subject = names().internal("flow.store", partitionOf(workload));
    await plane.bus.nc.request(subject, payload, { timeout: 30_000 });
  }

  beforeAll(async () => {
    plane = started.use(await ControlPlane.start());
    host = started.use(new GuestHost(HOST, plane.nats.url, plane.directory));
    const nas = started.use(new GuestHost("nas-1", plane.nats.url, plane.directory));
    await plane.must(["workload", "admit", HOST, "role=docker", "--key", AGENT_KEY]);
    await plane.must(["workload", "admit", nas.id, "role=nas", "--key", AGENT_KEY]);
    await host.start({ facts: { containers: "followed" } });
    await nas.start();
    const local = Object.keys(PROJECTS).map((_, at) => `172.${18 + at}.0.0/16`);
    const attributes = withContainerSubnets({}, { local, routed: [] });
    host.report({ addresses: ["192.168.1.10"], attributes });
    nas.setAddress("192.168.1.11");
    await Promise.all([host.connect(), nas.connect()]);
    for (const [name, address] of ADDRESSES) await run(name, address);
    const documents = [
      ...Object.keys(PROJECTS).map((project) => ({
        ...{ kind: "Containers", name: project, project, hosts: "role=docker" },
        mode: project === "shop" ? "visibility" : "enforced",
      })),
      ...ALLOWED.map(([from, to, port], at) => ({
        ...{ kind: "Ruleset", name: `call-${at}`, scope: selectorOf(to) },
        rules: [{ peers: [{ workloads: selectorOf(from) }], entries: [`tcp/${port}`] }],
      })),
    ];
    const text = documents.map((each) => JSON.stringify(each)).join("\n---\n");
    await plane.must(["apply", "-f", "-", "--env", "prod"], text);
    await plane.synced(ADDRESSES.size + 2);
    for (const name of [...ADDRESSES.keys(), HOST, nas.id]) await storeFlows(name);

    const folder = join(plane.directory, "observer");
    const keys = ["--keys", plane.nats.keysOf(""), "--out", folder];
    await plane.must(["operator", "add", "observer", "--role", "observer", ...keys]);
    const served = await ConsoleProcess.start(["--nats-url", plane.nats.url, "--context", folder]);
    started.defer(() => served.stop());
    const browser = await launchBrowser();
    started.defer(() => browser.close());
    page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    await page.goto(served.url);
  });

  afterAll(() => started.disposeAsync());

  it("suggests no rule for a container's address, except where it is another machine's", async () => {
    const cidrsOf = async (...args: string[]) => {
      const { rulesets, omitted } = await json("suggest", ...args);
      const cidrs = JSON.stringify(rulesets).match(/(?<="cidr":")[^"]+/g) ?? [];
      return { cidrs, omitted: omitted.map(({ from, to, reason }) => `${from} ${to} ${reason}`) };
    };
    expect(await cidrsOf("compose/project=shop")).toEqual({
      cidrs: [],
      omitted: [`${JOB}/32 shop_db_hv-1 container-address`],
    });
    expect(await cidrsOf("compose/project=shop", "--outbound")).toEqual({
      cidrs: [],
      omitted: [`shop_api_hv-1 ${JOB}/32 container-address`],
    });
    expect(await cidrsOf("role=docker")).toEqual({
      cidrs: ["192.168.1.77/32"],
      omitted: [`${JOB}/32 hv-1 container-address`],
    });
    expect(await cidrsOf("role=nas")).toEqual({ cidrs: [`${JOB}/32`], omitted: [] });
    const { stderr } = await plane.ringwall(["suggest", "compose/project=shop"]);
    expect(stderr).toMatch(/the next container would inherit.*172\.20\.0\.5.*Admit its project/s);
    expect(stderr.split("\n").filter((line) => line.length > 80)).toEqual([]);
  });

  it("drafts no rule for that address in Flows and Explain", async () => {
    await open(`view=flows&workload=shop_db_hv-1&peer=${JOB}`);
    await page.getByText("How to allow").first().click();
    await page.getByText("the next container would inherit").waitFor();
    expect(await page.locator("main").textContent()).not.toContain("cidr");
    await open(`view=ask&from=${JOB}&to=shop_db_hv-1&target=5432/tcp`);
    await page.getByText(`${JOB}/32 is in a container network of hv-1`).waitFor();
    expect(await page.locator("main").textContent()).not.toContain("cidr");
  });

  it("does not call that address outside the fleet in a dry run", async () => {
    const peers = [
      { cidr: `${JOB}/32` },
      { cidr: "192.168.1.77/32" },
      { workloads: selectorOf("shop/web") },
    ];
    const rules = [{ peers, entries: ["tcp/3306"] }];
    const ruleset = { kind: "Ruleset", name: "job", scope: selectorOf("nextcloud/db"), rules };
    const args = ["apply", "-f", "-", "--env", "prod", "--dry-run"];
    const { stdout } = await plane.ringwall(args, JSON.stringify(ruleset));
    expect(stdout.replace(/\s+/g, " ")).toContain(
      `${JOB}/32 in a container network and 192.168.1.77/32 outside the fleet`,
    );
  });

  it("draws each service on the map, and each host by its role", async () => {
    await open("view=map");
    await expect.poll(edges).toEqual({
      ...Object.fromEntries(ALLOWED.map(([from, to]) => [`${from} → ${to}`, "used"])),
      "shop/web → shop/db": "denied",
      "shop/api → docker": "denied",
    });
    await expectToFit(page, "containers-map");
    const cutOff = await page
      .locator(".diagram .node *")
      .evaluateAll((all) => all.filter((each) => each.scrollWidth > each.clientWidth).length);
    expect(cutOff).toBe(0);
    await page.locator(".diagram .node[title='shop/db']").click();
    await page.getByText("List its workloads").click();
    await expect.poll(() => page.locator("a.workload").allTextContents()).toEqual(["shop_db_hv-1"]);
  });

  it("has a row for each service in Connectivity, as the command that it shows has", async () => {
    await open("view=talk");
    const cell = page.getByRole("button", { name: /^shop\/api to shop\/db: all, 5432\/tcp, seen/ });
    await cell.waitFor();
    await expectToFit(page, "containers-connectivity");
    const grouping = `${BY_SERVICE},role`;
    expect(await page.locator(".head").textContent()).toContain(grouping);
    const { callers } = await json("matrix", "--group-by", grouping);
    const rows = await page
      .locator(".matrix tbody th button")
      .evaluateAll((all) => all.map((each) => each.textContent.replace(/\d+$/, "")));
    expect(rows).toEqual(callers.map(({ key }) => key.replace("container:", "")));
    expect(rows.toSorted()).toEqual([...ADDRESSES.keys(), "docker", "nas"].sort());
    // Three projects have a `db`, and the links must keep them apart.
    await cell.click();
    await page.getByText("Show individual workloads").click();
    await expect
      .poll(() => page.locator(".matrix th button").allTextContents())
      .toEqual(["shop_db_hv-1", "shop_api_hv-1"]);
  });

  it("shows a service without containers as stopped, but not one that runs without an address", async () => {
    await run("shop/backup");
    await run("paperless/tika", undefined, { runsWithoutAddress: true });
    await expect
      .poll(async () => (await json("get", "workloads", "paperless_tika_hv-1")).workloads[0])
      .toMatchObject({ addresses: [], state: "SYNCED" });
    await expect.poll(() => states("state=STOPPED")).toEqual(["shop_backup_hv-1 SYNCED stopped"]);
    await expect.poll(() => states("state=SYNCED")).toHaveLength(ADDRESSES.size + 2);
    const { stdout: table } = await runAsAdmin(plane, ["get", "workloads"], { columns: 80 });
    expect(table.split("\n").filter((line) => line.length > 80)).toEqual([]);
    expect(table).toMatch(/^shop_backup_hv-1 .* STOPPED *$/m);
    expect(table).toContain("21 workloads, 20 synced, 1 stopped");
    expect((await plane.ringwall(["status", "--check"])).code).toBe(0);

    await open("view=workloads");
    const row = page.locator("tr", { hasText: "shop_backup_hv-1" });
    await expect.poll(() => row.locator(".state.quiet").textContent()).toContain("STOPPED");
    await expectToFit(page, "containers-workloads");
    await page.locator(".chip", { hasText: "SYNCED" }).click();
    await page.getByText("20 of 21 workloads").waitFor();
  });

  it("cuts off no id and no label in Workloads at 1440 pixels", async () => {
    await open("view=workloads");
    await page.getByText("immich_immich-machine-learning_hv-1").waitFor();
    const cutOff = await page
      .locator(".list :is(th, td, .caption)")
      .evaluateAll((all) =>
        all.filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.textContent),
      );
    expect(cutOff).toEqual([]);
  });

  it("keeps the services apart in a fleet that has more hosts than containers", async () => {
    for (let number = 1; number <= ADDRESSES.size; number += 1)
      await plane.must(["workload", "admit", `web-${number}`, "role=web", "--key", AGENT_KEY]);
    await open("view=map");
    await expect.poll(() => page.getByLabel("Group by").inputValue()).toBe("role");
    await expect
      .poll(edges)
      .toMatchObject({ "shop/api → docker": "denied", "nextcloud/app → nextcloud/db": "used" });
    expect(await page.locator("main").textContent()).not.toContain("no role");
    await page
      .locator(".edges tbody tr", { hasText: "shop/api → docker" })
      .getByRole("button")
      .click();
    await page.locator(".denied-ports a").click();
    await expect
      .poll(() => page.locator("main tbody tr").allTextContents())
      .toEqual([expect.stringMatching(/shop_api_hv-1.*hv-1.*9100/)]);
  });

  it("shows the host's state, not STOPPED, while the host is offline", async () => {
    await host[Symbol.asyncDispose]();
    await expect.poll(() => states("shop_backup_hv-1")).toEqual(["shop_backup_hv-1 OFFLINE"]);
  });
});
