import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { MsgHdrsImpl } from "@nats-io/nats-core";
import { type Bus, connectBus } from "@ringwall/bus";
import { createUser, readRoot, signerOf } from "@ringwall/keys";
import { eventually, type NatsServer, startNats, testKeys } from "@ringwall/testkit";
import { type HelloSchema, StatusPageSchema, UpSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";

/** Malformed headers, which nats-server forwards unchanged. */
const BROKEN = [{ "two words": ["a"] }, { ünknown: ["a"] }, { name: ["one\nand another"] }];

let nats: NatsServer;
let plane: ControlPlane;
let host: Bus;
let bus: Bus;
let key = "";

beforeAll(async () => {
  nats = await startNats();
  plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
  const office = { kind: "AddressGroup", cidrs: ["10.0.0.0/8"] };
  await plane.operator.commit([document("address-group", "office", office)], "the tree");
  await plane.ready();
  bus = await connectBus({ ...nats.access, name: "witness" });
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
  await bus?.close();
  await plane?.close();
  await nats?.stop();
});

describe("a host that sends malformed headers", () => {
  it("does not stop the gateway from receiving messages", async () => {
    const gateway = plane.process("agent-gateway");
    const heard = () => gateway.metric("ringwall_malformed_ups_total");

    for (const record of BROKEN) {
      // The library's own methods refuse such headers.
      const headers = Object.assign(new MsgHdrsImpl(), {
        headers: new Map(Object.entries(record)),
      });
      host.nc.publish(`rw.agent.${key}.host-1.hello`, "no message", { headers });
    }

    const count = await eventually("all are heard", heard, (count) => count >= BROKEN.length);
    expect(count).toBe(BROKEN.length);
  });
});

describe("a host whose Hello has extreme field values", () => {
  function sayHello(workload: string, value: MessageInitShape<typeof HelloSchema>): void {
    const up = create(UpSchema, { body: { case: "hello", value } });
    host.nc.publish(`rw.agent.${key}.${workload}.hello`, toBinary(UpSchema, up));
  }

  /** Waits until a stored STATUS page lists the workload. */
  async function listed(workload: string): Promise<void> {
    const { statusAll, stream } = bus.names;
    const ids = async () => {
      const page = await bus.jsm.streams.getMessage(stream("STATUS"), { last_by_subj: statusAll });
      const { workloads } = fromBinary(StatusPageSchema, page?.data ?? new Uint8Array());
      return workloads.map((status) => status.workload);
    };
    expect(await eventually("its page", ids, (all) => all.includes(workload))).toContain(workload);
  }

  it("cannot keep other hosts out of STATUS with an oversized commit id", async () => {
    const inputs = { commitId: new Uint8Array(200_000) };
    for (let index = 0; index < 8; index += 1) sayHello(`long-${index}`, { inputs });
    sayHello("honest", {});
    await listed("honest");
  });

  it("cannot crash the gateway with a huge version", async () => {
    const most = 2n ** 64n - 1n;
    sayHello("highest", { nonce: most, epoch: most, appliedVersion: most });
    sayHello("high", { nonce: most, epoch: most, appliedVersion: 2n ** 53n - 1n });
    await listed("high");
  });
});
