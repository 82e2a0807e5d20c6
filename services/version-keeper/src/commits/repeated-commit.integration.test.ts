import { randomBytes } from "node:crypto";
import { type NatsServer, startNats } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Rig, serviceFile } from "../testing/rig.ts";

describe("a commit request that is repeated with its id", () => {
  let nats: NatsServer;
  let rig: Rig;
  beforeAll(async () => {
    nats = await startNats();
    rig = await Rig.connect(nats);
    await rig.says(await rig.keeper(), "");
    await rig.says(await rig.keeper(), "");
    await rig.firstCommit();
  });
  afterAll(async () => {
    await rig.close();
    await nats.stop();
  });

  const next = async () => ({
    parent: (await rig.headInputs()).commitId,
    requestId: randomBytes(16),
  });

  it("stores one commit, and names it in every answer, also after later commits", async () => {
    const options = await next();
    const before = (await rig.commits()).length;
    const send = async () => (await rig.commit([serviceFile("a", 1)], options)).result;
    const [first, ...others] = await Promise.all([send(), send(), send(), send()]);
    await rig.commit([serviceFile("a", 2)]);
    expect(first).toMatchObject({ case: "accepted", value: { unchanged: false } });
    for (const result of [...others, await send()]) expect(result).toEqual(first);
    expect(await rig.commits()).toHaveLength(before + 2);
  });

  it("conflicts with another request, and says if that is certain", async () => {
    for (const isOtherRequest of [true, false]) {
      const options = await next();
      await rig.commit(
        [serviceFile("b", isOtherRequest ? 1 : 2)],
        isOtherRequest ? await next() : {},
      );
      const { result } = await rig.commit([serviceFile("b", 3)], options);
      expect(result).toMatchObject({ case: "conflict", value: { isOtherRequest } });
    }
  });

  it("keeps its deadline, and is no success once it has been rolled back", async () => {
    const options = { ...(await next()), confirmWithinMs: 600_000 };
    const send = async () => (await rig.commit([serviceFile("c", 1)], options)).result;
    const first = await send();
    expect(await send()).toEqual(first);

    const { parent, requestId } = await next();
    const rejection = { rejects: parent, environment: "prod", requestId };
    const rejected = await rig.call("config.commit", rejection);
    expect(rejected.result).toMatchObject({ case: "accepted", value: { unchanged: false } });
    expect((await rig.call("config.commit", rejection)).result).toEqual(rejected.result);
    expect(await send()).toMatchObject({
      case: "error",
      value: { code: "refused", message: expect.stringContaining("has been rolled back since") },
    });
  });

  it("confirms once", async () => {
    await rig.commit([serviceFile("d", 1)], { confirmWithinMs: 600_000 });
    const options = await next();
    const send = async () =>
      (await rig.commit([], { ...options, confirms: options.parent })).result;
    const first = await send();
    expect(first.case).toBe("accepted");
    expect(await send()).toEqual(first);
  });

  it("is invalid if the id has another length", async () => {
    const { result } = await rig.commit([serviceFile("e", 1)], { requestId: randomBytes(17) });
    expect(result).toMatchObject({ case: "error", value: { code: "invalid" } });
  });
});
