import { setImmediate } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { type GuestBody, holderOf } from "@ringwall/guest-tables";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it, vi } from "vitest";
import type { LocalGuest } from "./bindings.ts";
import { TableEnforcer } from "./enforcer.ts";
import type { TableEnforcerOptions } from "./enforcer-options.ts";
import type { Guest, GuestList } from "./guest.ts";
import { FaultyBackend } from "./testing/faulty-backend.ts";

function bodyOf(mode: EnforcementMode, peer: string): GuestBody {
  const inboundRules = [{ ruleId: "r/icmp", protocol: Protocol.ICMP, peerCidrs: [peer] }];
  const policy = canonical(create(WorkloadPolicySchema, { mode, inboundRules }));
  return { digest: bodyDigest(policy), policy };
}

const BODIES = {
  web: bodyOf(EnforcementMode.ENFORCED, "10.0.0.1/32"),
  db: bodyOf(EnforcementMode.ENFORCED, "10.0.0.2/32"),
  visible: bodyOf(EnforcementMode.VISIBILITY, "10.0.0.3/32"),
};
const NETWORKS = ["10.244.1.0/24"];

function guest(workload: string, body: keyof typeof BODIES, more: Partial<Guest> = {}): Guest {
  return { workload, body: BODIES[body], instance: "uid", addresses: [], ...more };
}

function pushed(...guests: Guest[]): GuestList {
  return { guests: new Map(guests.map((each) => [each.workload, each])), networks: NETWORKS };
}

function stored(...guests: Guest[]): GuestList {
  return { ...pushed(...guests), isRestored: true };
}

function pod(workload: string, host: number, more: Partial<LocalGuest> = {}): LocalGuest {
  const addresses = [`10.244.1.${host}`];
  return { key: workload, workload, instance: "uid", addresses, isExempt: false, ...more };
}

function setUp(options: Partial<TableEnforcerOptions> = {}) {
  const backend = new FaultyBackend();
  const enforcer = new TableEnforcer({ backend, source: "local", ...options });
  /** The rules of each address by its last number, and `unknown` for the rest of the network. */
  const rules = async () => {
    await enforcer.settled();
    const table = backend.tables.at(-1);
    if (table === undefined) return "not installed";
    const entries = [...table.bindings].map(([address, binding]) => [
      address.split(".").at(-1),
      Object.entries(BODIES).find(([, body]) => body === binding.rules)?.[0] ?? binding.rules,
    ]);
    return { ...Object.fromEntries(entries), unknown: table.closesUnbound ? "closed" : "open" };
  };
  return { backend, enforcer, rules };
}

describe("binding running guests", () => {
  it("installs a policy and binds a starting pod while a check looks for drift", async () => {
    const { backend, enforcer, rules } = setUp();
    const listing = Promise.withResolvers<object>();
    const findDrift = vi.fn(() => listing.promise);
    const repairDrift = vi.fn(async () => ({ repaired: 1, detail: "table missing" }));
    Object.assign(backend, { findDrift, repairDrift });
    enforcer.replace([pod("a", 2)]);
    await enforcer.apply(pushed(guest("a", "visible")));
    const check = enforcer.check();
    await enforcer.apply(pushed(guest("a", "web"), guest("b", "db")));
    enforcer.add(pod("b", 3));
    expect(await rules()).toMatchObject({ 2: "web", 3: "db" });
    expect(findDrift).toHaveBeenCalledOnce();
    expect(repairDrift).not.toHaveBeenCalled();
    const findings = { differences: ["table missing"] };
    listing.resolve(findings);
    expect(await check).toMatchObject({ repaired: 1 });
    expect(repairDrift).toHaveBeenCalledExactlyOnceWith(findings);
  });

  it("installs and checks policies while a search for masquerading hangs", async () => {
    const { backend, enforcer, rules } = setUp();
    const findMasquerades = vi.fn(() => new Promise<never>(() => undefined));
    Object.assign(backend.survey, { findMasquerades });
    enforcer.replace([pod("a", 2)]);
    await enforcer.apply(pushed(guest("a", "visible")));
    await enforcer.check();
    await enforcer.apply(pushed(guest("a", "web")));
    expect(await rules()).toMatchObject({ 2: "web" });
    expect(findMasquerades).toHaveBeenCalledOnce();
  });

  it("closes guests without a policy once one is enforced, except the exempt", async () => {
    const { enforcer, rules } = setUp();
    enforcer.replace([pod("a", 2), pod("new", 3), pod("dns", 4, { isExempt: true })]);
    await enforcer.apply(pushed(guest("a", "visible")));
    expect(await rules()).toEqual({ 2: "visible", 3: "open", 4: "open", unknown: "open" });
    await enforcer.apply(pushed(guest("a", "visible"), guest("scheduled", "web")));
    expect(await rules()).toEqual({ 2: "visible", 3: "closed", 4: "open", unknown: "closed" });
    expect(enforcer.status()).toEqual({ unbound: ["scheduled"], problem: "" });
    await enforcer.apply(pushed(guest("a", "visible"), guest("new", "web"), guest("dns", "db")));
    expect(await rules()).toEqual({ 2: "visible", 3: "web", 4: "db", unknown: "closed" });
  });

  it("closes a node's first pod before its policy arrives, with alwaysCloses", async () => {
    const { enforcer, rules } = setUp({ alwaysCloses: true });
    enforcer.replace([pod("first", 2)]);
    await enforcer.apply(pushed());
    expect(await rules()).toEqual({ 2: "closed", unknown: "closed" });
  });

  it("never gives a pod the policy of another pod with the same name", async () => {
    const { enforcer, rules } = setUp();
    enforcer.replace([pod("db-0", 2)]);
    await enforcer.apply(pushed(guest("db-0", "web")));
    enforcer.add(pod("db-0", 3, { key: "second", instance: "next" }));
    expect(await rules()).toEqual({ 2: "web", 3: "closed", unknown: "closed" });
    await enforcer.apply(pushed(guest("db-0", "db", { instance: "next" })));
    expect(await rules()).toEqual({ 2: "web", 3: "db", unknown: "closed" });
  });

  it("keeps the rules of a running guest that is deregistered", async () => {
    const { enforcer, rules } = setUp();
    expect(enforcer.isRunning("a")).toBe(true);
    enforcer.replace([pod("a", 2)]);
    await enforcer.apply(pushed(guest("a", "web")));
    await enforcer.apply(pushed());
    expect(await rules()).toEqual({ 2: "web", unknown: "closed" });
    enforcer.delete("a");
    expect(await rules()).toEqual({ unknown: "open" });
    expect(enforcer.isRunning("a")).toBe(false);
  });

  it("gives a reused address to the new pod, even if the old one stops later", async () => {
    const { enforcer, rules } = setUp();
    enforcer.replace([pod("old", 2)]);
    await enforcer.apply(pushed(guest("old", "web"), guest("new", "db")));
    enforcer.add(pod("new", 2));
    enforcer.delete("old");
    expect(await rules()).toEqual({ 2: "db", unknown: "closed" });
  });

  it("gives an address a new holder when a pod is recreated under its name", async () => {
    const { backend, enforcer } = setUp();
    enforcer.replace([pod("db-0", 2)]);
    await enforcer.apply(pushed(guest("db-0", "web")));
    enforcer.add(pod("db-0", 2, { key: "second", instance: "next" }));
    await enforcer.settled();
    const holders = backend.tables.flatMap(({ bindings }) => [...bindings.values()].map(holderOf));
    expect(holders.slice(-2)).toEqual(["db-0/uid", "db-0/next"]);
  });

  it("uses configured networks, and ignores pod CIDRs that no pod is in", async () => {
    const elsewhere = [pod("a", 2, { addresses: ["192.168.7.2"] })];
    for (const [networks, running, expected] of [
      [[], [pod("a", 2)], NETWORKS],
      [[], elsewhere, []],
      [["192.168.7.0/26"], elsewhere, ["192.168.7.0/26"]],
    ] as const) {
      const { enforcer } = setUp({ networks });
      enforcer.replace(running);
      await enforcer.apply(pushed(guest("a", "web")));
      expect(enforcer.bound()).toMatchObject({ guests: running, networks: expected });
    }
  });

  it("ignores a pod CIDR while a part of it belongs to another node", async () => {
    const { backend, enforcer } = setUp();
    backend.foreign = NETWORKS;
    enforcer.replace([pod("a", 2)]);
    await enforcer.apply(pushed(guest("a", "web")));
    expect(enforcer.table?.networks).toEqual([]);
    backend.foreign = [];
    await enforcer.check();
    expect(enforcer.table?.networks).toEqual(NETWORKS);
  });
});

describe("binding the registry's addresses", () => {
  it("leaves unknown addresses open, and closes one that two guests claim", async () => {
    const { enforcer, rules } = setUp({ source: "registry" });
    const at = (host: number) => ({ addresses: [`10.244.1.${host}/32`] });
    await enforcer.apply(
      pushed(guest("a", "web", at(2)), guest("b", "db", at(3)), guest("c", "visible", at(3))),
    );
    expect(await rules()).toEqual({ 2: "web", 3: "closed", unknown: "open" });
    expect(enforcer.status().unbound).toEqual(["b", "c"]);
    expect(enforcer.isRunning("a")).toBe(false);
  });

  it("keeps the table that it found until a gateway has sent the addresses", async () => {
    const { enforcer, rules } = setUp({ source: "registry", found: { isEnforcing: true } });
    await enforcer.apply(stored(guest("a", "web")));
    expect(await rules()).toBe("not installed");
    await enforcer.apply(pushed(guest("a", "web", { addresses: ["10.244.1.2"] })));
    expect(await rules()).toEqual({ 2: "web", unknown: "open" });
  });

  it("keeps the found addresses of guests that the gateway has not sent yet", async () => {
    const holders = new Map([
      ["10.244.1.2", "a/uid"],
      ["10.244.1.3", "b/uid"],
      ["10.244.1.4", "c/uid"],
      ["10.244.1.5", "d/earlier-uid"],
    ]);
    const found = { isEnforcing: true, holders };
    const { backend, enforcer, rules } = setUp({ source: "registry", found });
    const others = [guest("b", "db"), guest("c", "db"), guest("d", "db")];
    await enforcer.apply(stored(guest("a", "web"), ...others));
    const first = pushed(guest("a", "web", { addresses: ["10.244.1.4/32"] }), ...others);

    backend.isBroken = true;
    await expect(enforcer.apply(first)).rejects.toThrow("nft is missing");
    backend.isBroken = false;
    await enforcer.check();
    expect(await rules()).toEqual({ 2: "web", 3: "db", 4: "db", unknown: "open" });

    await enforcer.apply(first);
    expect(await rules()).toEqual({ 3: "db", 4: "web", unknown: "open" });
    await enforcer.apply(pushed(guest("b", "db")));
    expect(await rules()).toEqual({ unknown: "open" });
  });

  it("closes the found addresses that a push does not name when the store is lost", async () => {
    const holders = new Map(["a", "b", "c"].map((id, at) => [`10.244.1.${at + 2}`, `${id}/uid`]));
    const found = { isEnforcing: true, holders };
    const { enforcer, rules } = setUp({ source: "registry", found });
    const at = (host: number) => ({ addresses: [`10.244.1.${host}/32`] });
    await enforcer.apply(stored());
    await enforcer.apply(pushed(guest("a", "web", at(2))));
    expect(await rules()).toEqual({ 2: "web", 3: "closed", 4: "closed", unknown: "open" });
    const bindings = [...(enforcer.table?.bindings ?? [])];
    expect(new Map(bindings.map(([address, each]) => [address, holderOf(each)]))).toEqual(holders);

    await enforcer.apply(pushed(guest("b", "db", at(9)), guest("new", "visible", at(4))));
    expect(await rules()).toEqual({ 4: "visible", 9: "db", unknown: "open" });
    await enforcer.apply(pushed());
    expect(await rules()).toEqual({ unknown: "open" });
  });

  it("keeps them closed after a restart with a store that has only some of the guests", async () => {
    const holders = new Map(["a", "b", "c"].map((id, at) => [`10.244.1.${at + 2}`, `${id}/uid`]));
    const { enforcer, rules } = setUp({
      source: "registry",
      found: { isEnforcing: true, holders },
    });
    await enforcer.apply(stored(guest("a", "web"), guest("c", "db")));
    await enforcer.apply(pushed(guest("a", "web", { addresses: ["10.244.1.2/32"] })));
    expect(await rules()).toEqual({ 2: "web", 3: "closed", unknown: "open" });
  });
});

describe("a restart", () => {
  it("keeps the table that it found until it has both the policies and the guests", async () => {
    const { backend, enforcer, rules } = setUp({ found: { isEnforcing: true } });
    await enforcer.apply(stored(guest("a", "web")));
    await enforcer.check();
    expect(await rules()).toBe("not installed");
    expect(enforcer.status()).toEqual({
      unbound: ["a"],
      problem: "waiting for the list of running guests",
    });
    enforcer.replace([pod("a", 2)]);
    expect(await rules()).toEqual({ 2: "web", unknown: "closed" });
    expect(backend.tables).toHaveLength(1);
    expect(enforcer.status()).toEqual({ unbound: [], problem: "" });
  });

  it("fails closed after a reboot, and lets the control plane start without a gateway", async () => {
    const { enforcer, rules } = setUp();
    await enforcer.apply(stored(guest("a", "web")));
    expect(await rules()).toEqual({ unknown: "closed" });
    expect(enforcer.bound()).toBeUndefined();
    enforcer.replace([]);
    enforcer.add(pod("nats", 2, { isExempt: true }));
    enforcer.add(pod("a", 3));
    expect(await rules()).toEqual({ 2: "open", 3: "web", unknown: "closed" });
  });

  it("keeps an exempt pod open after a reboot until the registry has its new address", async () => {
    const { enforcer, rules } = setUp();
    enforcer.replace([pod("nats", 2, { isExempt: true })]);
    await enforcer.apply(stored(guest("nats", "db")));
    expect(await rules()).toEqual({ 2: "open", unknown: "closed" });
    await enforcer.apply(pushed(guest("nats", "db", { addresses: ["10.244.1.9"] })));
    expect(await rules()).toEqual({ 2: "open", unknown: "closed" });
    expect(enforcer.status().unbound).toEqual(["nats"]);
    await enforcer.apply(pushed(guest("nats", "web", { addresses: ["10.244.1.2/32"] })));
    expect(await rules()).toEqual({ 2: "web", unknown: "closed" });
  });

  it("keeps an exempt pod open after a reboot while only other guests are pushed", async () => {
    const { enforcer, rules } = setUp();
    const nats = guest("nats", "db");
    enforcer.replace([pod("nats", 2, { isExempt: true })]);
    await enforcer.apply(stored(nats));
    await enforcer.apply(pushed(nats, guest("a", "web")));
    expect(await rules()).toEqual({ 2: "open", unknown: "closed" });
  });

  it("holds back a pod that starts before the stored policies are read", async () => {
    const { enforcer } = setUp();
    enforcer.replace([pod("a", 2), pod("nats", 3, { isExempt: true })]);
    await enforcer.settled();
    expect(enforcer.progress("a")).toMatchObject({ isInstalled: false, needsRules: true });
    expect(enforcer.progress("nats")).toMatchObject({ needsRules: false });
    await enforcer.apply(stored());
    expect(enforcer.progress("a")).toMatchObject({ isInstalled: true, needsRules: false });
  });

  it("keeps exempt pods filtered or open as they were when only the agent restarts", async () => {
    const holders = new Map([["10.244.1.2", "nats/uid"]]);
    const { enforcer, rules } = setUp({ found: { isEnforcing: true, holders } });
    enforcer.replace([pod("nats", 2, { isExempt: true }), pod("dns", 3, { isExempt: true })]);
    await enforcer.apply(stored(guest("nats", "db"), guest("dns", "db")));
    expect(await rules()).toEqual({ 2: "db", 3: "open", unknown: "closed" });
  });

  it.each(["30 s", "an external change"])(
    "opens no pod when the stored policies are lost, and closes them after %s",
    async (end) => {
      const timers = new Map<number, () => void>();
      const after = (delayMs: number, call: () => void) => {
        timers.set(delayMs, call);
        return () => {};
      };
      const { backend, enforcer, rules } = setUp({
        found: { isEnforcing: true },
        clock: { after },
      });
      enforcer.watchTable(() => {});
      enforcer.replace([pod("a", 2), pod("b", 3), pod("nats", 4, { isExempt: true })]);
      await enforcer.apply(stored());
      await enforcer.check();
      expect(await rules()).toBe("not installed");
      if (end === "30 s") timers.get(30_000)?.();
      else backend.changed();
      expect(await rules()).toEqual({ 2: "closed", 3: "closed", 4: "open", unknown: "closed" });
      await enforcer.apply(pushed(guest("a", "visible")));
      expect(await rules()).toEqual({ 2: "visible", 3: "closed", 4: "open", unknown: "closed" });
      await enforcer.apply(pushed(guest("a", "visible"), guest("b", "visible")));
      expect(await rules()).toEqual({ 2: "visible", 3: "visible", 4: "open", unknown: "open" });
    },
  );

  it("closes only the guest whose stored policy the kernel refuses", async () => {
    const { backend, enforcer, rules } = setUp();
    backend.refuses.add(BODIES.db.digest);
    enforcer.replace([pod("a", 2), pod("b", 3)]);
    expect(await enforcer.apply(stored(guest("a", "web"), guest("b", "db")))).toEqual(new Map());
    expect(await rules()).toEqual({ 2: "web", 3: "closed", unknown: "closed" });
    expect(enforcer.status().unbound).toEqual(["b"]);
  });
});

describe("installs", () => {
  it("takes all changes that arrive during one install in the next", async () => {
    const { backend, enforcer } = setUp();
    enforcer.replace([]);
    await enforcer.apply(pushed(guest("a", "web")));
    await setImmediate();
    const gate = Promise.withResolvers<void>();
    backend.gate = gate.promise;
    for (let host = 2; host < 112; host += 1) enforcer.add(pod(`p${host}`, host));
    expect(enforcer.progress("p2")?.isInstalled).toBe(false);
    gate.resolve();
    await enforcer.settled();
    expect(backend.tables.map(({ bindings }) => bindings.size)).toEqual([0, 1, 110]);
    expect(enforcer.progress("p111")).toEqual({
      hasPolicy: false,
      isInstalled: true,
      needsRules: true,
    });
  });

  it("changes nothing when the kernel refuses a pushed policy", async () => {
    const { backend, enforcer, rules } = setUp();
    enforcer.replace([pod("a", 2)]);
    await enforcer.apply(pushed(guest("a", "web")));
    backend.refuses.add(BODIES.db.digest);
    const refused = await enforcer.apply(pushed(guest("a", "db")));
    expect(refused).toEqual(new Map([[BODIES.db.digest, "too large"]]));
    enforcer.add(pod("b", 3));
    expect(await rules()).toEqual({ 2: "web", 3: "closed", unknown: "closed" });
  });

  it("retries a failed install, repairs drift and reports a bypass", async () => {
    const { backend, enforcer, rules } = setUp();
    enforcer.replace([pod("a", 2)]);
    backend.isBroken = true;
    await expect(enforcer.apply(stored(guest("a", "web")))).rejects.toThrow("nft is missing");
    expect(enforcer.status().problem).toBe("cannot install the guests' rules: nft is missing");
    backend.isBroken = false;
    await enforcer.check();
    expect(await rules()).toEqual({ 2: "web", unknown: "closed" });
    expect(enforcer.status().problem).toBe("");

    backend.drift = 2;
    backend.bypass = "bridged packets skip netfilter";
    expect(await enforcer.check()).toMatchObject({ repaired: 2, error: undefined });
    expect(enforcer.status().problem).toBe("bridged packets skip netfilter");
    expect(enforcer.outdatedReason).toBe("");
  });
});
