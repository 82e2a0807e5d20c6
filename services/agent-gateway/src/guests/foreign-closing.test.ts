import { inputsOnPage, readStatusPage, sameInputs } from "@ringwall/streams";
import { AgentState, EnforcementMode, type Inputs } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { GuestScene, HOST } from "../testing/guest-scene.ts";
import { accepted, batch, commit, GENERATION, inputsAt } from "../testing/records.ts";
import { A } from "../testing/scenes.ts";

const OTHER = "node-2";
const OPEN = { ...A, mode: EnforcementMode.VISIBILITY };
const { HELD, SYNCED } = AgentState;

/** The state of a backup, in which `vm` is not enforced. */
function backup(host = OTHER): GuestScene {
  const scene = new GuestScene();
  scene.register(OTHER);
  scene.admit("vm", { host, addresses: "10.0.0.7" });
  scene.render(A, [HOST]);
  scene.render(OPEN, ["vm"]);
  return scene;
}

/** Connects `HOST`, which lists `vm`, and whose own policy is from the backup. */
function connect(scene: GuestScene, closingInputs?: Inputs): GuestScene {
  const claims = closingInputs ? [{ workload: "vm", closingInputs }] : [];
  scene.hello({ claims }, HOST, { ...claim(A, 1), inputs: inputsAt(1) });
  scene.up({ case: "inventory", value: { addresses: ["10.0.0.7"] } }, HOST, "vm");
  scene.settle();
  return scene;
}

function beat(scene: GuestScene): void {
  const { epoch, appliedVersion: version, digest } = claim(A, 1);
  for (const _ of [1, 2]) {
    scene.up({ case: "heartbeat", value: { epoch, version, digest } });
    scene.settle();
  }
}

function commitMode(scene: GuestScene, policy: typeof A): void {
  scene.commit += 1;
  scene.bench.feed(commit("rw", scene.commit, "prod", policy === OPEN ? ["vm"] : []));
  scene.render(policy, ["vm"]);
}

function accept(scene: GuestScene): void {
  scene.bench.feed(accepted("rw", GENERATION + 1n));
  const inputs = { ...inputsAt(scene.commit, scene.revision), generation: GENERATION + 1n };
  scene.bench.feed(batch("rw", { inputs }));
}

const opened = (scene: GuestScene) => scene.pushes().flatMap(({ openForeign }) => openForeign);
const closedAt = (scene: GuestScene) => scene.pushes().flatMap((push) => push.closingInputs ?? []);

/** Returns the inputs with which `HOST` closes `vm`, after a change that the backup lacks. */
function closeAfter(change: (scene: GuestScene) => void): Inputs | undefined {
  const scene = backup();
  change(scene);
  expect(connect(scene).push().closeForeign).toEqual(["vm"]);
  return closedAt(scene)[0];
}

function enforceByLabel(scene: GuestScene): void {
  scene.admit("vm", { host: OTHER, addresses: "10.0.0.7" });
  scene.render(A, ["vm"]);
}

describe("another host's guest that a host has closed", () => {
  it.each([
    ["commit", (scene: GuestScene) => commitMode(scene, A)],
    ["registry record", enforceByLabel],
  ])("stays closed after the loss of a %s, until the state is accepted", (_what, change) => {
    const inputs = closeAfter(change);
    const scene = connect(backup(), inputs);
    expect(opened(scene)).toEqual([]);
    expect(scene.bench.status(HOST)).toMatchObject({
      state: HELD,
      detail: expect.stringContaining("vm stays closed"),
    });
    scene.bench.wait(2500);
    const pages = scene.bench.all("append").flatMap((page) => readStatusPage(page) ?? []);
    expect(pages.flatMap(inputsOnPage).some((each) => sameInputs(each, inputs))).toBe(true);
    accept(scene);
    beat(scene);
    expect(opened(scene)).toEqual(["vm"]);
    expect(scene.bench.state(HOST)).toBe(SYNCED);
    expect(scene.bench.status(HOST).closingInputs).toBeUndefined();
  });

  it("stays closed when other commits take the place of the lost one", () => {
    const scene = connect(backup(), { ...inputsAt(2), commitId: new Uint8Array(32).fill(99) });
    for (const sequence of [2, 3]) scene.bench.feed(commit("rw", sequence));
    scene.commit = 3;
    scene.renderNothing();
    beat(scene);
    expect(opened(scene)).toEqual([]);
  });

  it("keeps its lost inputs if the restored state enforces it too", () => {
    const scene = backup();
    scene.render(A, ["vm"]);
    expect(closedAt(connect(scene, inputsAt(9)))).toMatchObject([{ configSequence: 9n }]);
  });

  it("gets no policy from a backup that places it on this host, until the state is accepted", () => {
    const inputs = closeAfter((scene) => commitMode(scene, A));
    const scene = connect(backup(HOST), inputs);
    expect(scene.pushedGuests()).toEqual([]);
    expect(scene.bench.state("vm")).toBe(HELD);
    accept(scene);
    beat(scene);
    expect(scene.bench.state("vm")).toBe(SYNCED);
  });

  it("opens in a later session once a commit has weakened it", () => {
    const scene = backup();
    for (const policy of [A, OPEN]) commitMode(scene, policy);
    connect(scene, inputsAt(2, scene.revision));
    expect(opened(scene)).toEqual(["vm"]);
    expect(scene.pushes().flatMap(({ gone }) => gone)).toEqual([]);
    expect(scene.bench.state(HOST)).toBe(SYNCED);
  });

  it("is not opened by a gateway that has read only a part of the enforcing change", () => {
    const scene = backup();
    scene.commit = 2;
    scene.bench.feed(commit("rw", 2));
    scene.renderNothing({ more: true });
    expect(opened(connect(scene, inputsAt(2, scene.revision)))).toEqual([]);
  });

  it("gets newer inputs, once, if it has left enforcement and returned", () => {
    const scene = backup();
    commitMode(scene, A);
    connect(scene);
    for (const policy of [OPEN, A]) commitMode(scene, policy);
    beat(scene);
    expect(closedAt(scene).map(({ configSequence }) => configSequence)).toEqual([2n, 4n]);
  });
});
