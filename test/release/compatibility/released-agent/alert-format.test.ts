import { once } from "node:events";
import { rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { document } from "../../../support/chaos/estate.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../../support/plane/control-plane.ts";
import { loadReleased, unpackServices } from "./unpack-release.ts";

const POLL = { timeout: 60_000, interval: 250 };

it("services of 0ebe184 wait at a sink's format, and leave its notifications queued", async () => {
  await using cleanup = new AsyncDisposableStack();
  const root = await unpackServices();
  cleanup.defer(() => rm(root, { recursive: true, force: true }));
  await loadReleased(root, "test-server/src/test-keys.ts").testKeys();
  const bodies: string[] = [];
  const receiver = createServer(async (request, response) => {
    bodies.push(await text(request).catch(String));
    response.end();
  });
  await once(cleanup.use(receiver).listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const environment = { RINGWALL_ALERT_HOSTS: host, RINGWALL_ALERT_DELAY_MS: "200" };
  const plane = cleanup.use(
    await ControlPlane.start({ root, separate: DELIVERY_SERVICES, environment }),
  );
  const sink = { kind: "AlertSink", url: `http://${host}/`, events: ["held"] };
  const commit = (fields: object) =>
    plane.operator.commit([document("alert-sink", "ops", fields)], JSON.stringify(fields));
  const query = { last_by_subj: plane.bus.names.alertState };
  const stored = async () => (await plane.bus.jsm.streams.getMessage("rw-BLOBS", query))?.string();
  const old = plane.process("version-keeper");

  await old.stop();
  const current = await plane.add("version-keeper");
  await plane.answering();
  await commit({ ...sink, format: "alertmanager" });
  await expect.poll(() => plane.process("renderer").problem(), POLL).toContain("format");
  await expect.poll(stored, POLL).toContain("alertmanager");

  await current.stop();
  old.start();
  await expect.poll(() => old.problem(), POLL).toContain("format");
  await expect.poll(stored, POLL).toContain("is not an https or http URL");
  expect(bodies).toEqual([]);

  await old.stop();
  current.start();
  await expect.poll(() => bodies[0], POLL).toContain('"alertname":"RingwallHeld"');

  await commit(sink);
  old.start();
  await plane.ready();
}, 300_000);
