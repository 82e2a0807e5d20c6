import { create, toBinary } from "@bufbuild/protobuf";
import { systemClock } from "@ringwall/actor";
import { names, readAuditRecord, streamSettings } from "@ringwall/streams";
import type { TelemetryEffect } from "@ringwall/telemetry";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { RevokeAgentRequestSchema, RevokeAgentResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { type Bus, connectBus } from "../client.ts";
import { AuditLog } from "./audit-log.ts";

const STREAM = "rw-AUDIT";
const sender = { name: "ann", role: "operator", key: "UANN", publish: [] };
const revoke = (id: string) => ({
  operation: "agent.revoke",
  payload: toBinary(RevokeAgentRequestSchema, create(RevokeAgentRequestSchema, { id })),
  sender,
});
const DONE = toBinary(RevokeAgentResponseSchema, create(RevokeAgentResponseSchema));
const error = { code: "not_found", message: "é".repeat(2000) };
const REFUSED = toBinary(RevokeAgentResponseSchema, create(RevokeAgentResponseSchema, { error }));

let nats: NatsServer;
let bus: Bus;
let audit: AuditLog;
let told: TelemetryEffect[] = [];
beforeAll(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "audit" });
});
afterAll(async () => {
  await bus?.close();
  await nats?.stop();
});
beforeEach(async () => {
  told = [];
  const telemetry = { perform: (effect: TelemetryEffect) => void told.push(effect) };
  audit = new AuditLog({ bus, clock: systemClock, telemetry });
  const settings = streamSettings(names()).get("AUDIT");
  if (settings === undefined) throw new Error("there is no stream AUDIT");
  await bus.jsm.streams.delete(STREAM).catch(() => undefined);
  await nats.deletionsFinished();
  await bus.jsm.streams.add({ ...settings, deny_delete: false, deny_purge: false });
});

async function recordAt(seq: number) {
  const stored = await bus.jsm.streams.getMessage(STREAM, { seq });
  return stored === null ? undefined : readAuditRecord({ payload: stored.data });
}

const countOf = (name: string) =>
  told.reduce((sum, each) => {
    return each.kind === "count" && each.name === name ? sum + (each.by ?? 1) : sum;
  }, 0);

describe("the audit log", () => {
  it("records sender, verb, target and outcome, and truncates long values", async () => {
    await audit.write(revoke("web-1"), DONE);
    await audit.write(revoke("w".repeat(2000)), REFUSED);
    expect(await recordAt(1)).toMatchObject({
      who: "ann",
      role: "operator",
      key: "UANN",
      verb: "agent.revoke",
      target: "web-1",
      outcome: "done",
      detail: "",
    });
    expect(await recordAt(2)).toMatchObject({
      target: expect.stringMatching(/^w{200,}…$/),
      outcome: "not_found",
      detail: expect.stringMatching(/^é{100,}…$/),
    });
  });

  it("logs and counts a record that the stream rejects", async () => {
    const { config } = await bus.jsm.streams.info(STREAM);
    await bus.jsm.streams.update(STREAM, { ...config, max_msgs: 1, discard: "new" });
    await audit.write(revoke("web-1"), DONE);
    await audit.write(revoke("web-2"), DONE);
    expect(countOf("ringwall_audit_failed_total")).toBe(1);
    expect(told).toContainEqual(
      expect.objectContaining({
        kind: "log",
        level: "error",
        fields: expect.objectContaining({ who: "ann", verb: "agent.revoke", target: "web-2" }),
      }),
    );
  });

  it("rate-limits refusals, so that a flood of them cannot hide a change", async () => {
    await Promise.all(Array.from({ length: 150 }, () => audit.write(revoke("x"), REFUSED)));
    await audit.write(revoke("web-1"), DONE);
    const { state } = await bus.jsm.streams.info(STREAM);
    // The rate limit's one-minute window may roll over during the test.
    expect(state.messages + countOf("ringwall_audit_skipped_total")).toBe(151);
    expect(state.messages).toBeLessThan(151);
    expect(await recordAt(state.last_seq)).toMatchObject({ target: "web-1", outcome: "done" });
  });
});
