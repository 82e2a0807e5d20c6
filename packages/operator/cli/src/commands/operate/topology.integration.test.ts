import { createTestPerson, type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runCli } from "../../testing/index.ts";

let nats: NatsServer;

beforeAll(async () => {
  nats = await startNats();
});

afterAll(() => nats.stop());

describe("ringwall topology", () => {
  it("explains that the viewer role may not inspect streams", async () => {
    const viewer = await createTestPerson(nats.url, "vera", "viewer");
    const { code, stderr } = await runCli(["--context", viewer, "topology", "diff"]);
    expect(stderr).toMatch(/^error: your role is not allowed to inspect streams\n→ .*\n$/);
    expect(code).toBe(5);
  });
});
