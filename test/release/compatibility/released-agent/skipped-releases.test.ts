import { rm } from "node:fs/promises";
import { MemoryBackend } from "@ringwall/agent/testing";
import { SERVICE_NAMES } from "@ringwall/keys";
import { EnforcementMode } from "@ringwall/wire";
import { expect, it } from "vitest";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { rules } from "../../../support/plane/estate.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

const DB_ADDRESS = "10.88.0.2";

const allowsWebOn = (port: number) => ({
  mode: EnforcementMode.ENFORCED,
  inboundRules: [{ peerCidrs: ["10.30.0.1/32"], ports: [{ start: port }] }],
});

it("an agent of 0.3.2 keeps enforcing while all services stop and skip to this release", async () => {
  await using cleanup = new AsyncDisposableStack();
  const root = await unpackRelease("e813421");
  cleanup.defer(() => rm(root, { recursive: true, force: true }));
  const load = (file: string) => loadReleased(root, file);
  // All servers and clients of this process now use the old release's keys and permissions.
  await load("test-server/src/test-keys.ts").testKeys();
  const plane = cleanup.use(await ControlPlane.start({ root, separate: true }));
  const host = cleanup.use(new GuestHost("node-1", plane.nats.url, plane.directory));
  await host.start({ release: { ...load("agent/src/index.ts"), MemoryBackend } });
  await plane.must(["apply", "-f", "-"], rules(5432));
  const labels = (role: string) => ({ app: "shop", role });
  await plane.operator.report({ id: host.id, labels: labels("web"), addresses: ["10.30.0.1"] });
  await host.connect();
  await host.setGuest("db-1", DB_ADDRESS);
  const db = { id: "db-1", labels: labels("db"), addresses: [DB_ADDRESS], host: host.id };
  await plane.operator.report(db);
  await plane.synced(2);
  await plane.must(["apply", "-f", "-", "--wait=90"], rules(5433));
  const readHistory = async () => JSON.parse(await plane.must(["history", "db-1", "--json"]));
  const history = await readHistory();

  await plane.stop();
  expect(host.rulesOf(DB_ADDRESS)).toMatchObject(allowsWebOn(5433));
  for (const service of SERVICE_NAMES) await plane.add(service);
  await plane.ready();
  await plane.must(["topology", "apply"]);
  await plane.synced(2);
  expect(host.rulesOf(DB_ADDRESS)).toMatchObject(allowsWebOn(5433));
  expect(await readHistory()).toMatchObject(history);

  await plane.must(["apply", "-f", "-", "--wait=90"], rules(5434));
  expect(host.rulesOf(DB_ADDRESS)).toMatchObject(allowsWebOn(5434));
  expect(JSON.parse(await plane.must(["topology", "diff", "--json"])).changes).toEqual([]);
}, 600_000);
