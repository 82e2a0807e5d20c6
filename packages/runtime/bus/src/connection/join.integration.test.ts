import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type JoinToken, KeyPair, keysIn, readSigners, withPendingKey } from "@ringwall/keys";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { JoinRequestSchema, JoinResponseSchema, SignedJoinSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Bus, connectBus, joinHost } from "../index.ts";

const workloads = ["web-1"];
let nats: NatsServer;
let relay: Bus;
let folder: string;

beforeAll(async () => {
  nats = await startNats();
  const keys = keysIn(nats.keysOf("agent-gateway"), "agents");
  relay = await connectBus({ url: nats.url, keys, name: "relay" });
  folder = await mkdtemp(join(tmpdir(), "ringwall-join-"));
});
afterAll(async () => {
  await relay.close();
  await nats.stop();
  await rm(folder, { recursive: true });
});

/** Makes a token whose requests get the errors in `codes`, in order, and then a credential. */
async function tokenAnswered(
  codes: string[],
  terms = {},
): Promise<{ text: JoinToken; keys: string[] }> {
  const key = KeyPair.create("user");
  const token = readSigners(nats.keysOf("registrar")).sign("join", key.publicKey, {
    name: "j",
    nowMs: Date.now(),
    ...terms,
  });
  const { ask, answer } = relay.names.enrol(key.publicKey);
  const keys: string[] = [];
  relay.nc.subscribe(ask, {
    callback: (_error, { data }) => {
      keys.push(fromBinary(JoinRequestSchema, fromBinary(SignedJoinSchema, data).request).key);
      const code = codes.shift();
      const result = code === undefined ? { credential: "ok" } : { error: { code, message: "no" } };
      relay.nc.publish(answer, toBinary(JoinResponseSchema, create(JoinResponseSchema, result)));
    },
  });
  await relay.nc.flush();
  const { authority } = nats.access.keys();
  return { text: { url: nats.url, prefix: "rw", login: { key, token, authority } }, keys };
}

describe("joining a host", { timeout: 60_000 }, () => {
  it("retries an outage with the same key", async () => {
    const { text, keys } = await tokenAnswered(["unavailable"]);
    const login = await joinHost({ text, workloads });
    expect(login.token).toBe("ok");
    expect(new Set(keys)).toEqual(new Set([login.key.publicKey]));
  });

  it("does not retry a refusal", async () => {
    const { text } = await tokenAnswered(["token-used-up"]);
    await expect(joinHost({ text, workloads })).rejects.toMatchObject({ code: "denied" });
  });

  it("is denied if the token expires meanwhile", async () => {
    const { text } = await tokenAnswered(Array(99).fill("unavailable"), {
      endsMs: Date.now() + 4000,
    });
    await expect(joinHost({ text, workloads })).rejects.toMatchObject({ code: "denied" });
  });

  it("reports a lasting outage as a timeout, and repeats the join with the same key", async () => {
    const codes = ["unavailable", "unavailable"];
    const { text, keys } = await tokenAnswered(codes);
    const attempt = (timeoutMs: number) =>
      withPendingKey(folder, { text, workloads }, (key) =>
        joinHost({ text, workloads, key, timeoutMs }),
      );
    await expect(attempt(200)).rejects.toMatchObject({ code: "timeout" });
    codes.length = 0;
    const login = await attempt(50_000);
    expect(keys.length).toBeGreaterThan(1);
    expect(new Set(keys)).toEqual(new Set([login.key.publicKey]));
    expect(await readdir(folder)).toEqual([".gitignore"]);
  });
});
