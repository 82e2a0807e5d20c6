import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { canonical, SCHEMA_LEVEL, withQuarantineRole } from "@ringwall/rendered";
import { HEADER } from "@ringwall/streams";
import {
  AckStatus,
  AgentState,
  EnforcementMode,
  type GuestClaimsSchema,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { GIVEN_UP_PER_GUEST } from "../limits.ts";
import { GuestScene, HOST } from "../testing/guest-scene.ts";

const [JOB, DB, NEW, VM] = ["shop_job_node-1", "shop_db_node-1", "shop_new_node-1", "vm"];
const [X, Y, Z] = ["10.8.0.4", "10.8.0.5", "10.8.0.6"];

function allowing(...addresses: string[]) {
  const peerCidrs = ["10.99.0.0/16", ...addresses.map((address) => `${address}/32`)];
  const inboundRules = [{ ruleId: "db", protocol: Protocol.TCP, peerCidrs }];
  return canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED, inboundRules }));
}

/** A host whose guest `DB` allows the address `X` of its guest `JOB`. */
class Shop extends GuestScene {
  constructor(jobAddresses = X) {
    super();
    this.place(DB, "10.8.0.2");
    this.place(JOB, X);
    this.admit(VM, { addresses: "10.9.0.2" });
    this.render(allowing(), [HOST, JOB, VM]);
    this.render(allowing(X), [DB]);
    this.place(JOB, jobAddresses);
  }

  static connected(): Shop {
    const shop = new Shop();
    shop.renderNothing();
    shop.connect();
    shop.settle();
    return shop;
  }

  connect(claims?: MessageInitShape<typeof GuestClaimsSchema>): void {
    this.hello(claims, HOST, { schemaLevel: SCHEMA_LEVEL });
    this.bench.ack(this.bench.push(HOST));
  }

  place(guest: string, addresses: string): void {
    this.register(guest, {
      [HEADER.host]: HOST,
      [HEADER.guestProject]: "shop",
      ...(addresses !== "" && { [HEADER.guestAddresses]: addresses }),
    });
  }

  /** Returns the addresses that the host was last told a guest has. */
  told(guest = JOB): string[] | undefined {
    const heads = this.pushes().flatMap((push) => push.guests);
    return heads.findLast(({ workload }) => workload === guest)?.addresses;
  }
}

describe("an address that a container guest gives up", () => {
  it("stays with it until the peer is rendered and has its policy", () => {
    const shop = Shop.connected();
    shop.place(JOB, "");
    shop.settle();
    shop.bench.wait(20_000);
    expect(shop.told()).toEqual([X]);
    expect(shop.bench.status(JOB)).toMatchObject({
      state: AgentState.PENDING,
      detail: expect.stringContaining("given up"),
    });
    shop.renderNothing({ waiting: [DB] });
    expect(shop.told()).toEqual([X]);
    shop.render(allowing(), [DB]);
    expect(shop.told()).toEqual([X]);
    shop.ack();
    expect(shop.told()).toEqual([]);
    shop.ack();
    expect(shop.bench.state(JOB)).toBe(AgentState.SYNCED);
  });

  it("stays until the host has acknowledged its own policy", () => {
    const shop = Shop.connected();
    shop.place(JOB, "");
    shop.render(allowing(Z), [HOST]);
    expect(shop.told()).toEqual([X]);
    shop.bench.ack(shop.bench.push(HOST));
    expect(shop.told()).toEqual([]);
  });

  it("stays while a peer refuses the policy without it", () => {
    const shop = Shop.connected();
    shop.place(JOB, "");
    shop.renderNothing({ waiting: [DB] });
    shop.render(allowing(), [DB]);
    const exceptions = [{ workload: DB, ack: { status: AckStatus.REFUSED } }];
    shop.ack({ exceptions });
    shop.ack({ exceptions });
    expect([shop.bench.state(DB), shop.told()]).toEqual([AgentState.DEGRADED, [X]]);
  });

  it("leaves at once when the renderer says that no policy has changed", () => {
    const shop = Shop.connected();
    shop.place(JOB, "");
    expect(shop.told()).toEqual([X]);
    shop.renderNothing();
    expect(shop.told()).toEqual([]);
  });

  it("holds up neither a new address nor a new policy", () => {
    const shop = Shop.connected();
    shop.place(JOB, Y);
    expect(shop.told()).toEqual([X, Y]);
    shop.ack();
    shop.render(allowing(Z), [JOB], shop.revision, { waiting: [DB] });
    shop.ack();
    expect(shop.bench.status(JOB).ackedVersion).toBe(2n);
    expect(shop.told()).toEqual([X, Y]);
  });

  it("leaves although later changes are not rendered yet", () => {
    const shop = Shop.connected();
    shop.place(JOB, Y);
    shop.ack();
    shop.renderNothing({ waiting: [DB] });
    shop.render(allowing(Y), [DB]);
    shop.place(JOB, Z);
    shop.render(allowing(Z), [DB]);
    shop.ack();
    expect(shop.told()).toEqual([Y, Z]);
  });

  it("stays with a guest that is deregistered", () => {
    const shop = Shop.connected();
    const gone = () => shop.pushes().flatMap((push) => push.gone);
    shop.deregister(JOB);
    shop.render(allowing(), [DB]);
    expect(gone()).toEqual([]);
    shop.ack();
    expect(gone()).toEqual([JOB]);
  });

  it("is not reported by a new gateway before the push with the peer's policy", () => {
    const shop = new Shop("");
    const claims = [JOB, DB, VM].map((workload) => ({
      workload,
      claim: { epoch: 1n, appliedVersion: 1n },
    }));
    shop.connect({ claims });
    shop.settle();
    shop.renderNothing({ waiting: [DB] });
    shop.settle();
    expect([shop.told(), shop.told(VM)]).toEqual([undefined, ["10.9.0.2"]]);
    shop.render(allowing(), [DB]);
    expect(shop.push().guests).toMatchObject([
      { workload: JOB, addresses: [] },
      { workload: DB, version: 2n },
    ]);
  });

  it("is listed up to a limit, beyond which the guest waits for its peers", () => {
    const shop = Shop.connected();
    for (let at = 0; at < GIVEN_UP_PER_GUEST + 10; at++) {
      shop.place(JOB, `10.7.${at >> 8}.${at & 255}`);
      // An acknowledgement for each change would exceed the host's rate limit.
      if (at === GIVEN_UP_PER_GUEST - 1) shop.ack();
    }
    shop.settle();
    expect(shop.told()).toHaveLength(GIVEN_UP_PER_GUEST + 1);
    expect(shop.told()).toContain(X);
    shop.renderNothing();
    shop.settle();
    expect(shop.told()).toEqual(["10.7.1.9"]);
  });

  it("leaves a guest from a file at once", () => {
    const shop = Shop.connected();
    shop.admit(VM);
    expect(shop.told(VM)).toEqual([]);
  });
});

describe("an address that a peer's policy gains", () => {
  it("is reported even if the guest has given it up since", () => {
    const shop = Shop.connected();
    shop.render(allowing(Z), [VM]);
    shop.place(JOB, `${X},${Y}`);
    shop.render(allowing(X, Y), [DB]);
    shop.place(JOB, X);
    shop.ack();
    expect(shop.told()).toEqual([X, Y]);
  });

  it("is not allowed before the gateway has read whose it is", () => {
    const shop = Shop.connected();
    shop.clear();
    shop.render(allowing(X, Y), [DB], shop.revision + 1);
    expect(shop.pushes()).toEqual([]);
    shop.place(JOB, `${X},${Y}`);
    expect([shop.pushes().length, shop.told(), shop.told(DB)]).toEqual([1, [X, Y], ["10.8.0.2"]]);
  });

  it("is not allowed before its new guest can be pushed", () => {
    const shop = Shop.connected();
    shop.clear();
    shop.place(NEW, Y);
    shop.render(allowing(X, Y), [DB], shop.revision, { waiting: [NEW] });
    shop.bench.wait(20_000);
    expect(shop.pushes()).toEqual([]);
    shop.render(allowing(), [NEW]);
    expect(shop.push().guests.map(({ workload }) => workload)).toEqual([NEW, DB]);
  });

  it("is not allowed while the guest that has gained it waits for its version", () => {
    const shop = Shop.connected();
    shop.renderNothing({ waiting: [JOB] });
    shop.clear();
    shop.place(JOB, `${X},${Y}`);
    shop.render(allowing(X, Y), [DB]);
    expect(shop.pushes()).toEqual([]);
    shop.renderNothing({ accepted: [JOB] });
    expect([shop.pushes().length, shop.told(), shop.told(DB)]).toEqual([1, [X, Y], ["10.8.0.2"]]);
  });

  it("does not hold up a quarantine", () => {
    const shop = Shop.connected();
    shop.clear();
    shop.place(NEW, Y);
    const ruleId = withQuarantineRole("q", "peer");
    const rule = {
      match: { ruleId, protocol: Protocol.TCP, peerCidrs: [`${X}/32`] },
      direction: RuleDirection.INBOUND,
      tier: RuleTier.ADMIN,
      action: RuleAction.DENY,
    };
    const mode = EnforcementMode.ENFORCED;
    shop.render(
      canonical(create(WorkloadPolicySchema, { mode, orderedRules: [rule] })),
      [DB],
      shop.revision,
      { waiting: [NEW] },
    );
    expect(shop.pushedGuests()).toEqual([DB]);
  });
});
