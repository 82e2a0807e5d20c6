import { createTestPerson, type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connectOperator } from "../connection/bus-operator.ts";
import { run } from "../run.ts";

let nats: NatsServer;

beforeAll(async () => {
  nats = await startNats();
});

afterAll(() => nats.stop());

describe("ringwall topology", () => {
  it("explains that the viewer role may not inspect streams", async () => {
    const viewer = await createTestPerson(nats.url, "vera", "viewer");
    let stderr = "";
    const code = await run(["--context", viewer, "topology", "diff"], {
      stdout: { write: () => true },
      stderr: { write: (text) => (stderr += text) },
      environment: {},
      interrupted: new AbortController().signal,
      connect: connectOperator,
    });
    expect(stderr).toMatch(/^error: your role is not allowed to inspect streams\n→ .*\n$/);
    expect(code).toBe(5);
  });
});
