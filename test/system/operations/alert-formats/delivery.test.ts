import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import { freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { formatBody } from "../../../../services/version-keeper/src/alerts/formats.ts";
import { encodeNotification } from "../../../../services/version-keeper/src/alerts/notification.ts";
import { document } from "../../../support/chaos/estate.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { Alertmanager } from "./alertmanager.ts";

const POLL = { timeout: 90_000, interval: 200 };
const KEY = "k".repeat(32);
const RETRY_AFTER_S = 4;

const cleanup = new AsyncDisposableStack();
/** What the stand-in for PagerDuty has received. It answers the first request with 429. */
const events: { atMs: number; body: Record<string, unknown> }[] = [];
let alertmanager: Alertmanager;
let plane: ControlPlane;

const offline = () => alertmanager.active("RingwallHostOffline");

function commitSink(name: string, fields: object): Promise<void> {
  const sink = { kind: "AlertSink", events: ["host-offline"], ...fields };
  return plane.operator.commit([document("alert-sink", name, sink)], JSON.stringify(fields));
}

async function postAlerts(body: string): Promise<void> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body };
  expect((await fetch(`http://${alertmanager.host}/api/v2/alerts`, request)).status).toBe(200);
}

beforeAll(async () => {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-alert-formats-"));
  cleanup.defer(() => rm(directory, { recursive: true }));
  alertmanager = cleanup.use(new Alertmanager(directory, await freePort()));
  await alertmanager.start();
  const pager = createServer(async (request, response) => {
    const body = await json(request).catch(() => undefined);
    if (body) events.push({ atMs: performance.now(), body: { ...body } });
    if (events.length > 1) response.writeHead(202).end();
    else response.writeHead(429, { "retry-after": RETRY_AFTER_S }).end();
  });
  await once(cleanup.use(pager).listen(0, "127.0.0.1"), "listening");
  const pagerHost = `127.0.0.1:${(pager.address() as AddressInfo).port}`;
  await writeFile(join(directory, "pager"), `${KEY}\nhttp://${pagerHost}/v2/enqueue\n`);
  const environment = {
    RINGWALL_HEARTBEAT_MS: "1000",
    RINGWALL_STALE_AFTER_MS: "6000",
    RINGWALL_ALERT_HOSTS: `${alertmanager.host},${pagerHost}`,
    RINGWALL_ALERT_SECRETS_DIR: directory,
    RINGWALL_ALERT_CONSOLE_URL: "https://console.test",
    RINGWALL_ALERT_RUNBOOK_URL: "https://git.test/runbook.md",
    RINGWALL_ALERT_DELAY_MS: "500",
  };
  plane = cleanup.use(
    await ControlPlane.start({ workloads: ["db-1"], separate: true, environment }),
  );
  await commitSink("manager", { url: `http://${alertmanager.host}/api/v2/alerts` });
  await plane.operator.report({ id: "db-1", labels: {}, addresses: ["10.30.0.1"] });
  await plane.synced(1);
  await plane.process("agent").kill();
  await commitSink("pager", { url: "secret:pager", format: "pagerduty" });
}, 300_000);

afterAll(() => cleanup.disposeAsync());

describe("alerts in a receiver's format", () => {
  chained();

  it("Alertmanager refuses the default body, and gets the alert once the format is set", async () => {
    const status = async () => (await plane.ringwall(["status"])).stdout;
    await expect.poll(status, POLL).toContain("HTTP status 400");
    await commitSink("manager", { url: `http://${alertmanager.host}`, format: "alertmanager" });
    await expect.poll(offline, POLL).toMatchObject([
      {
        labels: { event: "host-offline", severity: "warning" },
        annotations: {
          summary: expect.stringContaining("Offline: db-1"),
          subjects: "db-1",
          runbook_url: "https://git.test/runbook.md#ringwallhostoffline",
        },
        generatorURL: "https://console.test/",
      },
    ]);
  });

  it("a request is repeated after status 429, no sooner than Retry-After says", async () => {
    await expect.poll(() => events.length, POLL).toBeGreaterThan(1);
    const [first, second] = events;
    expect(first?.body).toMatchObject({ routing_key: KEY, event_action: "trigger" });
    expect(second?.body).toEqual(first?.body);
    expect(Number(second?.atMs) - Number(first?.atMs)).toBeGreaterThan(RETRY_AFTER_S * 900);
  });

  it("each one-off event is an alert of its own", async () => {
    for (const count of [1, 2]) {
      await plane.must(["alerts", "test", "manager"]);
      expect(await alertmanager.active("RingwallTest")).toHaveLength(count);
    }
  });

  it("an alert outlasts the resolve time-out without a sender, and a successor extends it", async () => {
    await plane.process("version-keeper").kill();
    await postAlerts(JSON.stringify([{ labels: { alertname: "Control" } }]));
    await expect.poll(() => alertmanager.active("Control"), POLL).toEqual([]);
    const [before] = await offline();
    expect(before).toBeDefined();
    await plane.add("version-keeper");
    const endsMs = async () => Date.parse((await offline())[0]?.endsAt ?? "");
    await expect.poll(endsMs, POLL).toBeGreaterThan(Date.parse(before?.endsAt ?? ""));
    expect(await offline()).toMatchObject([{ startsAt: before?.startsAt }]);
  });

  it("a restarted Alertmanager gets the alert again", async () => {
    await alertmanager.kill();
    await alertmanager.start();
    await expect.poll(offline, POLL).toHaveLength(1);
  });

  it("the successor resolves the alert at both receivers", async () => {
    plane.process("agent").start();
    await expect.poll(offline, POLL).toEqual([]);
    const resolved = () => events.find(({ body }) => body.event_action === "resolve")?.body;
    await expect.poll(resolved, POLL).toMatchObject({ dedup_key: events[0]?.body.dedup_key });
  });

  it("an alert resolves although the sender's clock is ahead", async () => {
    const nowMs = Date.now() + 50_000;
    const times = { startedMs: nowMs - 600_000, nowMs };
    for (const [status, count] of [
      ["firing", 1],
      ["resolved", 0],
    ] as const) {
      const alert = { environment: "prod", number: 1, subjects: new Map(), ...times };
      const { body } = encodeNotification({ ...alert, event: "held", status });
      await postAlerts(formatBody("alertmanager", body, { nowMs, routingKey: "" }));
      expect(await alertmanager.active("RingwallHeld")).toHaveLength(count);
    }
  });

  it.each([
    ["key", `format: slack, url: "http://127.0.0.1/${KEY}"`, "needs secret:NAME"],
    ["password", `url: "http://ops:${KEY}@127.0.0.1/"`, "contains credentials"],
  ])("apply does not upload a sink that holds its %s", async (name, fields, message) => {
    const subjects = async () => (await plane.bus.jsm.streams.info("rw-BLOBS")).state.num_subjects;
    const before = await subjects();
    const sink = `{kind: AlertSink, name: chat, ${fields}}`;
    const refused = { code: 3, stderr: expect.stringContaining(message) };
    expect(await plane.ringwall(["apply", "-f", "-"], sink)).toMatchObject(refused);
    expect(await subjects()).toBe(before);

    const repo = join(plane.directory, name);
    const write = async (path: string, text: string) => {
      await mkdir(dirname(join(repo, path)), { recursive: true });
      await writeFile(join(repo, path), text);
    };
    const apply = () => plane.ringwall(["apply", "--repo", repo, "--env", "prod", "--dry-run"]);
    const unit = "resources/policy/alert-sink/chat/alert-sink.yaml";
    await write(
      "targets/prod.yaml",
      "{schema_version: 1, gateway: a, environment: prod, os: linux}",
    );
    await write("gateways/a/manifest.yaml", "{schema_version: 1, types: [policy/alert-sink]}");
    await write(`gateways/a/${unit}`, sink);
    expect(await apply()).toMatchObject(refused);
    await write(`gateways/a/modes/prod/${unit}`, '{kind: AlertSink, name: chat, url: "secret:a"}');
    expect(await apply(), "overridden by the environment").toMatchObject(refused);
    expect(await subjects()).toBe(before);
  });

  it("the integration key is not in the stored state, the log or the status", async () => {
    const query = { last_by_subj: plane.bus.names.alertState };
    for (const text of [
      (await plane.bus.jsm.streams.getMessage("rw-BLOBS", query))?.string(),
      await readFile(join(plane.directory, "version-keeper-1.log"), "utf8"),
      (await plane.ringwall(["status", "--json"])).stdout,
    ]) {
      expect(text).toContain("pager");
      expect(text).not.toContain(KEY);
    }
  });
});
