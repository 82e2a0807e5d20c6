import { keysIn } from "@ringwall/keys";
import { createTestPerson, eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { Layer } from "@ringwall/wire";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { Rig, serviceFile } from "../../testing/rig.ts";
import { checkRollback } from "./rollback-guard.ts";

vi.mock("./rollback-guard.ts", { spy: true });

/** Lets the next commit pass as 0.8.0 did, whatever it does to the pending rollback. */
function commitAsOldRelease(): void {
  vi.mocked(checkRollback).mockImplementationOnce(function* () {
    yield* [];
    return [];
  });
}

/** No test takes this long, so a deadline passes only when the rig skips ahead. */
const WITHIN_MS = 600_000;

const inventory = (name: string, mode: string) => ({
  path: `policy/inventory/${name}/inventory.yaml`,
  text: `kind: Inventory\nname: ${name}\nworkload: ${name}\nmode: ${mode}\n`,
});

const ruleset = (name: string, service: string) => ({
  path: `policy/ruleset/${name}/ruleset.yaml`,
  text: `kind: Ruleset\nname: ${name}\nscope: {app: [a]}\nrules:\n  - peers: [{cidr: 10.0.0.0/8}]\n    services: [${service}]\n`,
});

describe("a commit that awaits confirmation", () => {
  let nats: NatsServer;
  let rig: Rig;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());
  beforeEach(async () => {
    await nats.kill();
    await nats.wipe();
    await nats.restart();
    rig = await Rig.connect(nats);
  });
  afterEach(() => rig.close());

  const files = async () =>
    (await rig.tree()).files.map(({ layer, path }) => `${layer}/${path.split("/")[2]}`);
  const digests = async () =>
    Object.fromEntries(
      (await rig.tree()).files.map(({ path, sha256 }) => [
        path.split("/")[2],
        Buffer.from(sha256).toString("hex"),
      ]),
    );
  const takenBack = async () =>
    (await rig.commits()).filter(({ message }) => message.startsWith("take back"));
  const untilTakenBack = () =>
    eventually("it is taken back", takenBack, (found) => found.length > 0, 30_000);

  it("is reverted exactly once by two keepers, keeping what later commits of 0.8.0 wrote", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([serviceFile("web", 443), serviceFile("old", 80)]);
    const before = await digests();
    const risky = [
      serviceFile("web", 8443),
      serviceFile("new", 81),
      { path: serviceFile("old", 0).path },
    ];
    const waits = await rig.commit(risky, { confirmWithinMs: WITHIN_MS });
    expect(waits.result.case === "accepted" && waits.result.value.confirmByUnixMs > 0n).toBe(true);
    expect((await rig.tree()).waiting?.commit?.author).toBe("test");
    commitAsOldRelease();
    await rig.commit([serviceFile("new", 82), serviceFile("api", 83)]);
    // The rest of the time lets both keepers start, so that they race at the deadline.
    await rig.skipAhead(WITHIN_MS - 2_000, 2);
    const [back] = await untilTakenBack();
    expect(back?.message).toBe(
      "take back commit 2 by test: nobody confirmed it within 10 min; left as later commits wrote them: core/policy/service/new/service.yaml",
    );
    expect(await files()).toEqual(["1/api", "1/new", "1/old", "1/web"]);
    const { web, old } = await digests();
    expect({ web, old }).toEqual(before);
    expect((await rig.tree()).waiting).toBeUndefined();
    // By now the keeper that lost the race has seen the revert.
    await rig.commit([serviceFile("last", 84)]);
    expect(await takenBack()).toHaveLength(1);
  });

  it("stays once confirmed, and blocks a second unconfirmed commit until then", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([serviceFile("web", 443)]);
    await rig.commit([serviceFile("web", 8443)], { confirmWithinMs: WITHIN_MS });
    const second = await rig.commit([serviceFile("api", 80)], { confirmWithinMs: WITHIN_MS });
    expect(second.result).toMatchObject({ case: "error", value: { code: "refused" } });
    const confirms = (await rig.tree()).waiting?.commit?.inputs?.commitId ?? new Uint8Array(0);
    expect((await rig.commit([], { confirms })).result.case).toBe("accepted");
    expect((await rig.tree()).waiting).toBeUndefined();
    const again = await rig.commit([], { confirms });
    expect(again.result).toMatchObject({ case: "error", value: { code: "refused" } });
  });

  it.each([
    ["rules", [serviceFile("api", 80)], [], "accepted"],
    ["a mode", [inventory("db", "simulation")], [], "denied"],
    ["a removed mode", [{ path: inventory("web", "").path }], [], "denied"],
    ["nothing but an enforced mark", [], ["db"], "denied"],
  ])(
    "can be confirmed only by a role that could make it (an author; the commit changes %s)",
    async (_, change, weakens, wanted) => {
      await rig.says(await rig.keeper(), "");
      await rig.commit([inventory("web", "simulation")]);
      await rig.commit(change, { confirmWithinMs: WITHIN_MS, weakens });
      const confirms = (await rig.tree()).waiting?.commit?.inputs?.commitId ?? new Uint8Array(0);
      const keys = keysIn(await createTestPerson(nats.url, "ann", "author"));
      const author = await Rig.connect(nats, { url: nats.url, keys });
      const { result } = await author.commit([], { confirms }).finally(() => author.close());
      expect(result.case === "error" ? result.value.code : result.case).toBe(wanted);
      expect((await rig.tree()).waiting !== undefined).toBe(wanted === "denied");
    },
  );

  it("is reverted by the keeper that accepted it", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([serviceFile("web", 443)], { confirmWithinMs: 1_500 });
    await untilTakenBack();
    expect(await files()).toEqual([]);
  });

  it("is reverted by a keeper that starts after the deadline", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([serviceFile("web", 443)], { confirmWithinMs: WITHIN_MS });
    await rig.skipAhead(WITHIN_MS);
    await untilTakenBack();
    expect(await files()).toEqual([]);
  });

  it("weakens on revert only the hosts that it enforced", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([inventory("web", "visibility")]);
    const generation = (await rig.headInputs()).generation;
    const mark = (configSequence: bigint) => ({
      enforced: true,
      enforcedAt: { generation, configSequence },
    });
    await rig.register({ id: "web" });
    await rig.register({ id: "db", ...mark(1n) });
    await rig.commit([inventory("web", "enforced"), inventory("db", "enforced")], {
      confirmWithinMs: WITHIN_MS,
    });
    await rig.register({ id: "web", ...mark(2n) });
    await rig.skipAhead(WITHIN_MS);
    const [back] = await untilTakenBack();
    expect(back?.weakens).toBe(1);
  });

  it("is refused if a revert could not enforce the hosts that it weakens again", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([serviceFile("web", 443)]);
    await rig.register({ id: "web", enforced: true });
    const options = { confirmWithinMs: WITHIN_MS, weakens: ["web"] };
    const { result } = await rig.commit([inventory("web", "visibility")], options);
    expect(result).toMatchObject({ case: "error", value: { code: "refused" } });
    await rig.commit([{ ...inventory("web", "enforced"), layer: Layer.CORE }]);
    const declared = await rig.commit([inventory("web", "visibility")], options);
    expect(declared.result.case).toBe("accepted");
  });

  it("is reverted except for the files that later commits of 0.8.0 need", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([serviceFile("web", 443), serviceFile("old", 80), serviceFile("unused", 81)]);
    await rig.commit([ruleset("edited", "old")]);
    const before = await digests();
    const added = [serviceFile("api", 80), serviceFile("spare", 82), ruleset("new", "api")];
    await rig.commit([...added, ruleset("edited", "web")], { confirmWithinMs: WITHIN_MS });
    const rejects = (await rig.headInputs()).commitId;
    const deleted = ["old", "unused"].map((name) => ({ path: serviceFile(name, 0).path }));
    commitAsOldRelease();
    expect((await rig.commit([ruleset("later", "api"), ...deleted])).result.case).toBe("accepted");
    await rig.call("config.commit", { rejects, environment: "prod" });
    expect((await takenBack())[0]?.message).toBe(
      "take back commit 3 by test: rejected; left because later commits need them: core/policy/service/api/service.yaml; brought back because restored files need them: core/policy/service/old/service.yaml",
    );
    expect(await files()).toEqual(["1/edited", "1/later", "1/api", "1/old", "1/web"]);
    expect((await digests()).edited).toBe(before.edited);
  });

  it("can be rejected only by a role that could confirm it", async () => {
    await rig.says(await rig.keeper(), "");
    await rig.commit([inventory("web", "enforced")], { confirmWithinMs: WITHIN_MS });
    const request = { rejects: (await rig.headInputs()).commitId, environment: "prod" };
    const keys = keysIn(await createTestPerson(nats.url, "ann", "author"));
    const author = await Rig.connect(nats, { url: nats.url, keys });
    const denied = await author.call("config.commit", request).finally(() => author.close());
    expect(denied.result).toMatchObject({ case: "error", value: { code: "denied" } });
    const dry = await rig.call("config.commit", { ...request, dryRun: true });
    expect(dry.result).toMatchObject({ case: "error", value: { code: "invalid" } });
    expect((await rig.call("config.commit", request)).result.case).toBe("accepted");
    expect(await takenBack()).toMatchObject([{ author: "test" }]);
    expect(await files()).toEqual([]);
  });
});
