import type { Sender } from "@ringwall/actor";
import { createPerson, keysIn, readRoot, signRequest, withRevokedUser } from "@ringwall/keys";
import { eventually, startNats, testKeys } from "@ringwall/test-server";
import { expect, it, onTestFinished, vi } from "vitest";
import { connectBus, pushAccounts } from "../index.ts";
import { SenderVerifier } from "./sender-verifier.ts";

it("keeps refusing a revoked admin when NATS goes back to an older account", async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const keys = keysIn(nats.keysOf("version-keeper"));
  const bus = await connectBus({ url: nats.url, keys, name: "keeper" });
  onTestFinished(() => bus.close());
  const root = await readRoot(await testKeys());
  if (root === undefined) throw new Error("the test keys have no root");
  const nowMs = Date.now();
  const admin = (name: string) =>
    createPerson(root, "rw", { name, role: "admin", nowMs, endsMs: nowMs + 3_600_000 });
  const [eve, ann] = [admin("eve"), admin("ann")];
  const refusal = async (check: SenderVerifier, who: typeof eve) => {
    const request = { subject: "rw.api.config.commit", payload: new Uint8Array() };
    const auth = signRequest(who, { ...request, atMs: Date.now() });
    const sender = await new Promise<Sender>((found) => check.check({ ...request, auth }, found));
    return sender.refused?.code ?? "none";
  };

  await pushAccounts(nats.url, withRevokedUser(root, "rw", eve.key.publicKey, nowMs), nowMs + 5000);
  const running = new SenderVerifier(bus);
  expect(await refusal(running, eve)).toBe("denied");

  await pushAccounts(nats.url, root, nowMs);
  expect(await refusal(new SenderVerifier(bus), eve)).toBe("none");
  const lookups = bus.nc.stats().inMsgs;
  running.startPolling();
  await eventually("two polls", () => bus.nc.stats().inMsgs >= lookups + 2);
  running.stopPolling();
  expect(await refusal(running, eve)).toBe("denied");
  expect(await refusal(running, ann)).toBe("none");
}, 120_000);

it("looks the account up again after a stall during the last lookup", async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const keys = keysIn(nats.keysOf("version-keeper"));
  const bus = await connectBus({ url: nats.url, keys, name: "keeper" });
  onTestFinished(() => bus.close());
  const verifier = new SenderVerifier(bus);
  const request = { subject: "rw.api.config.commit", payload: new Uint8Array(), auth: "" };
  const check = () => new Promise((found) => verifier.check(request, found));
  const lookups = vi.spyOn(bus.nc, "request");
  const stalled = check();
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + 2500);
  onTestFinished(() => clock.mockRestore());
  await stalled;
  await check();
  expect(lookups).toHaveBeenCalledTimes(2);
}, 120_000);
