import { afterAll, beforeAll, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { settle, WORKLOADS } from "../../support/plane/estate.ts";

let plane: ControlPlane;

beforeAll(async () => {
  plane = await ControlPlane.start({ workloads: WORKLOADS });
  await settle(plane);
}, 240_000);

afterAll(() => plane?.[Symbol.asyncDispose](), 60_000);

it("agent revoke names the hosts that still allow the workload, and --wait waits for them", async () => {
  const revoke = (...flags: string[]) => plane.ringwall(["agent", "revoke", "web-1", ...flags]);
  plane.process("agent").freeze();
  try {
    const listed = await revoke("--json");
    expect(listed.code).toBe(0);
    expect(JSON.parse(listed.stdout)).toMatchObject({
      revoked: true,
      closed: false,
      open: [{ workload: "db-1" }],
    });
    const waited = await revoke("--wait=0.5");
    expect(waited.code).toBe(7);
    expect(waited.stderr).toMatch(/db-1: \w+ \(this host's rules still list the revoked address/);
  } finally {
    plane.process("agent").thaw();
  }
  expect(await revoke("--wait=120")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("no host lists web-1 as a peer"),
  });
}, 240_000);
