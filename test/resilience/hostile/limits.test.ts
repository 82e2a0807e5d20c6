import { type Bus, connectBus } from "@ringwall/bus";
import { createUser, readRoot, roles, signerOf } from "@ringwall/keys";
import { type NatsServer, startNats, testKeys } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

let nats: NatsServer;
let host: Bus;
let key = "";

beforeAll(async () => {
  nats = await startNats();
  const root = await readRoot(await testKeys());
  const account = root?.planes.get("rw")?.agents;
  if (root === undefined || account === undefined) throw new Error("no root keys");
  const parts = { name: "host-1", nowMs: Date.now() };
  const user = createUser(account.key.publicKey, signerOf(account, "agent"), parts);
  key = user.key.publicKey;
  const login = { ...user, authority: root.authority.certificate };
  host = await connectBus({ url: nats.url, keys: () => login, name: "host-1" });
});

afterAll(async () => {
  await host?.close();
  await nats?.stop();
});

describe("a host that exceeds its NATS limits", () => {
  it("is refused subscriptions beyond the agent role's limit", { tags: "core" }, async () => {
    const { subs } = roles("rw").agent.limits;
    const errors = Promise.withResolvers<string>();
    void (async () => {
      for await (const status of host.nc.status()) {
        if (status.type === "error") errors.resolve(status.error.message);
      }
    })();
    for (let index = 0; index <= subs; index += 1) {
      host.nc.subscribe(`rw.agent.${key}.w-${index}.down`);
    }
    expect(await errors.promise).toContain("maximum subscriptions exceeded");
  });

  it("cannot publish a message above the agent role's payload limit", { tags: "core" }, () => {
    const { payload } = roles("rw").agent.limits;
    expect(host.nc.info?.max_payload).toBe(payload);
    const publish = () => host.nc.publish(`rw.agent.${key}.w-1.hello`, new Uint8Array(payload + 1));
    expect(publish).toThrow("max_payload");
  });
});
