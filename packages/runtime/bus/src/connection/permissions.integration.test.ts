import { createUser, KeyPair, keysIn, type Login, type Root, readRoot } from "@ringwall/keys";
import { eventually, type NatsServer, startNats, testKeys } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { isDenied } from "../errors.ts";
import { type Bus, connectBus, ensureTopology, pushAccounts } from "../index.ts";
import { bytes, scriptActor } from "../testing/script-actor.ts";

const NARROW = { publish: ["rw.api.>", "$JS.API.STREAM.INFO.*"], subscribe: ["_INBOX.>"] };
const signer = KeyPair.create("account");
const user = KeyPair.create("user");

let nats: NatsServer;
let root: Root;
let admin: Bus;
beforeAll(async () => {
  nats = await startNats();
  const known = await readRoot(await testKeys());
  if (known === undefined) throw new Error("the test keys have no root");
  root = known;
  await allow({});
  admin = await connectBus({ ...nats.access, name: "admin" });
  await ensureTopology(admin);
});
afterAll(async () => {
  await admin.close();
  await nats.stop();
});

/** Grants the narrow role additional permissions on the running server. */
async function allow(more: Partial<typeof NARROW>): Promise<void> {
  const plane = root.planes.get("rw");
  if (plane === undefined) throw new Error("the test keys have no control plane");
  const permissions = {
    publish: [...NARROW.publish, ...(more.publish ?? [])],
    subscribe: [...NARROW.subscribe, ...(more.subscribe ?? [])],
  };
  const signers = [...plane.control.signers, { role: "narrow", key: signer, permissions }];
  const planes = new Map([["rw", { ...plane, control: { ...plane.control, signers } }]]);
  // The server keeps the newer of two account JWTs, compared in whole seconds.
  later += 1000;
  await pushAccounts(nats.url, { ...root, planes }, later);
}
let later = Date.now();

function narrow(): Promise<Bus> {
  const account = root.planes.get("rw")?.control.key.publicKey ?? "";
  const { authority } = nats.access.keys();
  const parts = { name: "narrow", nowMs: Date.now(), key: user };
  const login: Login = { ...createUser(account, signer, parts), authority };
  return connectBus({ url: nats.url, name: "narrow", keys: () => login });
}

describe("a service's permission to answer flow control", () => {
  it.each([
    ["$JS.FC.rw-VERSIONS.consumer.id", false],
    ["$JS.FC._.ACCOUNTHASH.rw-VERSIONS.consumer.id", false],
    ["$JS.FC._.ACCOUNTHASH.other-VERSIONS.consumer.id", true],
  ])("covers both subject forms of its own streams (%s, denied: %s)", async (subject, denied) => {
    const keys = keysIn(nats.keysOf("agent-gateway"));
    const bus = await connectBus({ url: nats.url, name: "gateway", keys });
    // Nobody listens, so a permitted request fails with "no responders".
    const error = await bus.nc.request(subject, "", { timeout: 30_000 }).catch((e: unknown) => e);
    expect(isDenied(error)).toBe(denied);
    await bus.close();
  });
});

describe("a connection with narrow permissions", () => {
  it("fails every forbidden effect with `denied`", async () => {
    const bus = await narrow();
    const a = await scriptActor(bus);
    const subject = "rw.version.0";
    a.run({ kind: "append", tag: "append", stream: "VERSIONS", subject, payload: bytes("x") });
    a.run({ kind: "listen", listener: "listen", subject: "rw.internal.x" });
    a.run({ kind: "follow", reader: "follow", stream: "VERSIONS", filters: [], from: "all" });
    a.run({ kind: "read-last", tag: "read", stream: "VERSIONS", subject });
    for (const tag of ["append", "listen", "follow", "read"]) {
      const failed = await eventually(
        `${tag} being denied`,
        () => a.seen.find((message) => message.kind === "failed" && message.tag === tag),
        (message) => message !== undefined,
      );
      expect(failed).toMatchObject({ code: "denied" });
    }
    await a.actor.stop(500);
    await bus.close();
  });

  it("reports a denied subscription and receives messages once it is permitted", async () => {
    const bus = await narrow();
    const a = await scriptActor(bus);
    a.run({ kind: "listen", listener: "listen", subject: "rw.internal.x" });
    await eventually("the refusal", () => a.driver.problems.length > 0);
    expect(a.driver.problems).toEqual([expect.stringContaining("rw.internal.x")]);
    await allow({ subscribe: ["rw.internal.x"] });
    await eventually("the listener", () => a.driver.problems.length === 0);
    await eventually("the message", () => {
      admin.nc.publish("rw.internal.x", bytes("hello"));
      return a.seen.some(({ kind }) => kind === "delivery");
    });
    await a.actor.stop(500);
    await bus.close();
  });

  it("reports a denied reader and delivers records once it is permitted", async () => {
    admin.nc.publish("rw.version.0", bytes("one"));
    const bus = await narrow();
    const a = await scriptActor(bus);
    const stream = "VERSIONS";
    a.run({ kind: "follow", reader: "late", stream, filters: [], from: "all" });
    await eventually("the refusal", () => a.driver.problems.length > 0);
    expect(a.driver.problems).toEqual([expect.stringContaining(bus.names.stream(stream))]);
    await allow({ publish: ["$JS.API.CONSUMER.>", "$JS.API.STREAM.MSG.GET.*"] });
    await eventually("the reader", () => a.driver.problems.length === 0);
    await eventually("the record", () => a.seen.some(({ kind }) => kind === "record"));
    expect(a.seen.filter(({ kind }) => kind === "failed")).toHaveLength(1);
    await a.actor.stop(500);
    await bus.close();
  });

  it("fails immediately with `failFast` when its credentials have an unknown signer", async () => {
    const stranger = { ...createUser("", KeyPair.create("account"), { name: "x", nowMs: 0 }) };
    const { authority } = nats.access.keys();
    const keys = () => ({ ...stranger, authority });
    const failing = connectBus({ url: nats.url, name: "wrong", keys, failFast: true });
    await expect(failing).rejects.toMatchObject({ code: "denied" });
    await expect(failing).rejects.not.toThrow(stranger.key.seed);
  });
});
