import { names, PARTITIONS, partitionOf, STREAMS, streamSettings } from "@ringwall/streams";
import { eventually, type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { applyTopology, type Bus, connectBus, diffTopology, ensureTopology } from "../index.ts";
import { bytes, scriptActor } from "../testing/script-actor.ts";
import { saveContent } from "./content-copy.ts";

let nats: NatsServer;
let bus: Bus;
beforeAll(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
});
afterAll(async () => {
  await bus.close();
  await nats.stop();
});

/** Deletes every stream and bucket of the prefix. */
async function deleteTopology({ jsm, names }: Bus): Promise<void> {
  for (const stream of STREAMS) await jsm.streams.delete(names.stream(stream));
  await nats.deletionsFinished();
}

/** Connects with a prefix of its own, and creates its streams. */
async function startPrefix(stack: AsyncDisposableStack, prefix: string): Promise<Bus> {
  const other = await connectBus({ ...nats.access, name: "t", prefix });
  stack.defer(() => other.close());
  await ensureTopology(other);
  stack.defer(() => deleteTopology(other));
  return other;
}

describe("topology", () => {
  it("is created once, and applying it again changes nothing", async () => {
    expect(await diffTopology(bus)).toHaveLength(STREAMS.length);
    expect(await ensureTopology(bus)).toEqual([]);
    expect(await ensureTopology(bus)).toEqual([]);
    expect(await diffTopology(bus)).toEqual([]);
    expect(await applyTopology(bus)).toEqual([]);
  });

  it("can be created by several services concurrently", async () => {
    const other = await connectBus({ ...nats.access, name: "t", prefix: "race" });
    await Promise.all(Array.from({ length: 5 }, () => ensureTopology(other)));
    expect(await diffTopology(other)).toEqual([]);
    await deleteTopology(other);
    await other.close();
  });

  it("reports a changed setting at startup and corrects it only on apply", async () => {
    await ensureTopology(bus);
    const { config } = await bus.jsm.streams.info("rw-RENDERED");
    await bus.jsm.streams.update("rw-RENDERED", { ...config, max_msgs_per_subject: 5 });
    const difference = {
      kind: "update",
      stream: "rw-RENDERED",
      setting: "max_msgs_per_subject",
      is: 5,
      wanted: 10_000,
      possible: true,
    };
    expect(await ensureTopology(bus)).toEqual([difference]);
    expect(await applyTopology(bus)).toEqual([difference]);
    expect(await diffTopology(bus)).toEqual([]);
  });

  it("keeps a limit that retains more than the default, and its records", async () => {
    await using stack = new AsyncDisposableStack();
    const other = await startPrefix(stack, "limits");
    const { streams } = other.jsm;
    await streams.update("limits-FLOWS", { max_age: 0, max_msgs_per_subject: 2, max_bytes: 9999 });
    const subject = other.names.flows.replaceAll(/[*>]/g, "a");
    for (const text of ["old", "new"]) await other.nc.request(subject, text);

    expect(await applyTopology(other)).toMatchObject([
      { kind: "keep", setting: "max_msgs_per_subject", is: 2 },
      { kind: "keep", setting: "max_age", is: 0 },
      { kind: "update", setting: "max_bytes", wanted: -1 },
    ]);
    expect(await streams.info("limits-FLOWS")).toMatchObject({
      config: { max_age: 0, max_msgs_per_subject: 2, max_bytes: -1 },
      state: { messages: 2 },
    });
    expect(await ensureTopology(other)).toEqual([]);
  });

  it("changes nothing if one change is impossible", async () => {
    await using stack = new AsyncDisposableStack();
    const other = await startPrefix(stack, "fixed");
    await other.jsm.streams.update("fixed-CONFIG", { max_bytes: 9999 });
    await other.jsm.streams.update("fixed-FLOWS", { deny_purge: true });
    const before = await diffTopology(other);
    await expect(applyTopology(other)).rejects.toMatchObject({
      code: "refused",
      details: { lines: ["fixed-FLOWS deny_purge: true → false"] },
    });
    await expect(applyTopology(other, { replicas: 3 })).rejects.toThrow("need a cluster");
    expect(await diffTopology(other)).toEqual(before);
  });

  it("refills CONTENT from the copy that an interrupted run has left", async () => {
    await using stack = new AsyncDisposableStack();
    const other = await startPrefix(stack, "refill");
    const subject = other.names.content("ab", 0);
    await other.nc.request(subject, "former policy");
    await saveContent(other, 1);
    await other.jsm.streams.delete("refill-CONTENT");
    await ensureTopology(other);

    expect(await applyTopology(other)).toEqual([{ kind: "refill", stream: "refill-CONTENT" }]);
    const record = await other.jsm.streams.getMessage("refill-CONTENT", { last_by_subj: subject });
    expect(record?.string()).toBe("former policy");
    expect(await diffTopology(other)).toEqual([]);
  });

  it("refuses streams that were made for another number of partitions", async () => {
    const other = await connectBus({ ...nats.access, name: "t", prefix: "parts" });
    await ensureTopology(other);
    const { config } = await other.jsm.streams.info("parts-VERSIONS");
    const metadata = { ...config.metadata, "ringwall.partitions": "32" };
    await other.jsm.streams.update("parts-VERSIONS", { ...config, metadata });
    await expect(ensureTopology(other)).rejects.toMatchObject({
      code: "partitions-mismatch",
      message: expect.stringContaining("32 partitions, this build has 64"),
    });
    await deleteTopology(other);
    await other.close();
  });

  it("forbids purging the configuration log or deleting its messages", async () => {
    await ensureTopology(bus);
    await bus.nc.request("rw.config.commit", "commit");
    await expect(bus.jsm.streams.purge("rw-CONFIG")).rejects.toThrow();
    await expect(bus.jsm.streams.deleteMessage("rw-CONFIG", 1)).rejects.toThrow();
  });

  it("uses asynchronous persistence only for CONTENT, and only without replicas", () => {
    expect(streamSettings(names(), 1).get("CONTENT")?.persist_mode).toBe("async");
    expect(streamSettings(names(), 3).get("CONTENT")?.persist_mode).toBeUndefined();
    for (const [name, settings] of streamSettings(names(), 1)) {
      expect(settings.persist_mode === undefined || name === "CONTENT").toBe(true);
    }
  });
});

describe("two prefixes on one server", () => {
  it("do not see each other", async () => {
    const [a, b] = await Promise.all(
      ["aa", "bb"].map(async (prefix) => {
        const each = await connectBus({ ...nats.access, name: prefix, prefix });
        await ensureTopology(each);
        const script = await scriptActor(each, prefix);
        const subject = each.names.registryWorkload(0, "web");
        script.run(
          { kind: "follow", reader: "r", stream: "REGISTRY", filters: [], from: "all" },
          { kind: "listen", listener: "l", subject: each.names.internal("x.y") },
          { kind: "append", tag: "w", stream: "REGISTRY", subject, payload: bytes(prefix) },
          { kind: "publish", subject: each.names.internal("x.y"), payload: bytes(prefix) },
        );
        await eventually("the record", () => script.texts("r").length > 0);
        await eventually("the message", () => script.seen.some(({ kind }) => kind === "delivery"));
        return { each, script };
      }),
    );
    if (a === undefined || b === undefined) throw new Error("both were started");
    expect([a.script.texts("r"), b.script.texts("r")]).toEqual([["aa"], ["bb"]]);
    for (const { script } of [a, b]) {
      expect(script.seen.filter((message) => message.kind === "delivery")).toHaveLength(1);
    }
    for (const { each, script } of [a, b]) {
      await script.actor.stop(500);
      await each.close();
    }
  });
});

describe("partitionOf", () => {
  it("is a stable hash of the id that uses every partition", () => {
    const seen = new Set(Array.from({ length: 2000 }, (_, i) => partitionOf(`w${i}`)));
    expect(seen.size).toBe(PARTITIONS);
    // SHA-256("abc") begins ba7816bf.
    expect(partitionOf("abc")).toBe(0xba7816bf % 64);
  });
});
