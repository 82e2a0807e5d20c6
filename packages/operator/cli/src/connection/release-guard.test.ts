import { create } from "@bufbuild/protobuf";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { ReleaseGuard } from "./release-guard.ts";

function setUp(...releases: string[]) {
  const state = { releases, nowMs: 0, surveys: 0 };
  const listInstances = async () => {
    state.surveys += 1;
    return state.releases.map((release, at) =>
      create(ServiceStatusResponseSchema, { service: "renderer", instance: `r${at}`, release }),
    );
  };
  return { state, guard: new ReleaseGuard(listInstances, () => state.nowMs) };
}

it("refuses a write, and names each unsupported instance with its release", async () => {
  await expect(setUp("0.9.0", "0.8.0", "").guard.allowWrite()).rejects.toMatchObject({
    code: "refused",
    message: "an unsupported service is running; nothing was written",
    details: {
      lines: [
        "renderer r1 is running unsupported release 0.8.0",
        "renderer r2 is running an unsupported release",
      ],
      hint: expect.stringContaining("finish the upgrade"),
    },
  });
});

it.each(["0.9.0", "0.9.1", "0.10.0", "1.0.0"])("allows a write beside %s", async (release) => {
  await expect(setUp(release).guard.allowWrite()).resolves.toBeUndefined();
});

it("asks once for all writes of a command, and again after a while", async () => {
  const { state, guard } = setUp("0.9.0");
  await Promise.all([guard.allowWrite(), guard.allowWrite()]);
  await guard.allowWrite();
  expect(state.surveys).toBe(1);
  state.releases = ["0.8.0"];
  state.nowMs = 60_000;
  await expect(guard.allowWrite()).rejects.toThrow("nothing more was written");
  state.releases = ["0.9.0"];
  state.nowMs = 120_000;
  await expect(guard.allowWrite()).resolves.toBeUndefined();
});

it("asks again before the next attempt if no service was running", async () => {
  const { state, guard } = setUp();
  await guard.allowWrite();
  state.releases = ["0.8.0"];
  await expect(guard.allowWrite()).rejects.toThrow("nothing was written");
});
