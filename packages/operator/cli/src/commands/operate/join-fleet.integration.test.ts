import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Operator } from "@ringwall/client";
import { contextFile, readContext, writeLogin } from "@ringwall/keys";
import { AGENT_KEY, accessTo } from "@ringwall/test-server";
import { describe, expect, it } from "vitest";
import { createStartUpRetry } from "../../connection/start-up-retry.ts";
import { joinFleet } from "./join-fleet.ts";

const NOBODY = new Proxy({} as Operator, {
  get: () => () => {
    throw new Error("whoever has joined asks for nothing");
  },
});

describe("joinFleet", () => {
  it("updates the NATS URL of agents that have already joined", async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), "ringwall-join-"));
    const { keys } = await accessTo("nats://127.0.0.1:4222", "agents");
    const login = keys();
    await writeLogin(folder.path, "agents", login, "nats://127.0.0.1:4222");

    const place = { url: "nats://127.0.0.1:4300", prefix: "rw", authority: login.authority };
    const { signal } = new AbortController();
    const retry = createStartUpRetry({ signal, report: () => undefined });
    const key = await joinFleet(NOBODY, place, folder.path, ["web-1"], retry, signal);

    expect(key).toBe(AGENT_KEY);
    expect(readContext(contextFile(folder.path)).url).toBe("nats://127.0.0.1:4300");
  });
});
