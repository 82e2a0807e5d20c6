import { create, toBinary } from "@bufbuild/protobuf";
import { fleetAddressesDigest } from "@ringwall/rendered";
import {
  AgentState,
  fromHex,
  NodeRole,
  Presence,
  SourceDropKind,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { HOST, syncedGuests } from "../testing/guest-scene.ts";
import { inputsAt, registered } from "../testing/records.ts";
import { A } from "../testing/scenes.ts";

function write(scene, id: string, fields): void {
  const payload = toBinary(WorkloadRecordSchema, create(WorkloadRecordSchema, { id, ...fields }));
  scene.revision += 1;
  scene.bench.feed({ ...registered("rw", id), payload });
}

/** Lets a round of reading pass, and returns the changes that the host gets. */
function changes(scene) {
  scene.bench.wait(1500);
  const sent = scene.pushes().flatMap(({ fleetAddresses }) => fleetAddresses ?? []);
  scene.settle();
  scene.clear();
  return sent;
}

describe("the fleet's addresses", () => {
  function fleet() {
    const scene = syncedGuests(A, ["vm"]);
    write(scene, "db", { addresses: ["10.0.0.5"] });
    const node = {
      addresses: ["10.0.0.6"],
      guestNetworks: ["10.244.6.0/24"],
      nodeRole: NodeRole.NODE,
    };
    write(scene, "node-6", node);
    return scene;
  }
  const want = (scene) => scene.up({ case: "guestsAck", value: { wantsFleetAddresses: true } });

  it("are neither read nor sent until a host wants them", () => {
    const scene = fleet();
    scene.bench.wait(1500);
    expect(scene.bench.all("read-last")).toEqual([]);
    expect(scene.pushes()).toEqual([]);
  });

  it("do not go to a host that has a lost commit", () => {
    const scene = fleet();
    scene.hello({}, HOST, { inputs: inputsAt(9) });
    scene.settle();
    want(scene);
    expect(changes(scene)).toEqual([]);
  });

  it("go to a host whole, and then as changes", () => {
    const scene = fleet();
    want(scene);
    expect(changes(scene)).toMatchObject([
      { isWhole: true, added: ["10.0.0.5", "10.0.0.6", "10.244.6.0/24"], addedNodes: ["10.0.0.6"] },
    ]);
    write(scene, "db", { addresses: ["10.0.0.7"] });
    expect(changes(scene)).toMatchObject([
      { isWhole: false, added: ["10.0.0.7"], removed: ["10.0.0.5"] },
    ]);
    scene.deregister("node-6");
    expect(changes(scene)).toMatchObject([
      { added: [], removed: ["10.0.0.6", "10.244.6.0/24"], removedNodes: ["10.0.0.6"] },
    ]);
    write(scene, "db", { addresses: ["10.0.0.7"], presence: Presence.EXPIRED });
    expect(changes(scene)).toMatchObject([{ removed: ["10.0.0.7"] }]);
  });

  it("lack a guest's local addresses, which any other host may use", () => {
    const scene = fleet();
    want(scene);
    changes(scene);
    write(scene, "web", { addresses: ["172.18.0.2", "fd00::2"], localAddresses: ["172.18.0.2"] });
    expect(changes(scene)).toMatchObject([{ added: ["fd00::2"] }]);
  });

  it("do not change with a pod, a label, or one of two holders of an address", () => {
    const scene = fleet();
    write(scene, "twin", { addresses: ["10.0.0.5"] });
    want(scene);
    changes(scene);
    scene.admit("shop_web", { host: "node-6", instance: "uid", addresses: "10.244.6.2" });
    expect(scene.bench.all("read-last")).toEqual([]);
    write(scene, "db", { addresses: ["10.0.0.5"], labels: { role: "db" } });
    scene.deregister("twin");
    expect(changes(scene)).toEqual([]);
  });

  it.each([
    { has: "10.0.0.5/32", first: [] },
    { has: "10.0.0.4/32", first: [{ isWhole: true }] },
  ])("go to a new session only if its host's differ ($has)", ({ has, first }) => {
    const scene = fleet();
    const claimed = { all: ["10.244.6.0/24", "10.0.0.6/32", has], nodes: ["10.0.0.6/32"] };
    const digest = fromHex(fleetAddressesDigest(claimed));
    scene.hello();
    scene.up({
      case: "guestsAck",
      value: { wantsFleetAddresses: true, fleetAddressesDigest: digest },
    });
    scene.settle();
    expect(changes(scene)).toMatchObject(first);
    write(scene, "db", { addresses: ["10.0.0.7"] });
    expect(changes(scene)).toMatchObject([
      { isWhole: false, added: ["10.0.0.7"], removed: ["10.0.0.5"] },
    ]);
  });

  it("go whole to a new session, and after a push that was not acknowledged", () => {
    const scene = fleet();
    want(scene);
    scene.beat(30);
    const sent = changes(scene);
    expect(sent.length).toBeGreaterThan(1);
    expect(sent.every(({ isWhole }) => isWhole)).toBe(true);
    scene.hello();
    scene.settle();
    want(scene);
    expect(changes(scene)).toMatchObject([{ isWhole: true }]);
  });
});

describe("source drops", () => {
  const drops = (workload: string) => ({ workload, kind: SourceDropKind.TUNNEL, packets: 3n });
  const report = (scene, ...sourceDrops) => scene.up({ case: "guestsAck", value: { sourceDrops } });

  it("show in the row of their guest, which stays SYNCED, until they end", () => {
    const scene = syncedGuests(A, ["vm"]);
    report(scene, drops("vm"));
    expect(scene.bench.status("vm")).toMatchObject({
      state: AgentState.SYNCED,
      sourceDrops: [drops("vm")],
    });
    report(scene);
    expect(scene.bench.status("vm").sourceDrops).toEqual([]);
  });

  it("cannot blame another host's guest, or grow a row", () => {
    const scene = syncedGuests(A, ["vm"]);
    scene.admit("other", { host: "node-2" });
    report(scene, drops("other"), ...Array.from({ length: 100 }, () => drops("vm")));
    expect(scene.bench.status(HOST).sourceDrops).toMatchObject([drops("")]);
    expect(scene.bench.status("vm").sourceDrops).toHaveLength(8);
  });

  it("are refused with a text that could control a terminal", () => {
    const scene = syncedGuests(A, ["vm"]);
    report(scene, { ...drops("vm"), link: "\u001b[2J" });
    expect(scene.bench.status("vm").sourceDrops).toEqual([]);
  });
});
