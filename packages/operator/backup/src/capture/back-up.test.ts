import { randomBytes } from "node:crypto";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { headers } from "@nats-io/nats-core";
import { ensureTopology } from "@ringwall/bus";
import { creationTime } from "@ringwall/bus/store";
import { names } from "@ringwall/streams";
import { afterEach, beforeEach, expect, it } from "vitest";
import { newArchivePath, OPTIONS, TestStore } from "../testing/store.ts";
import { backUp } from "./back-up.ts";

const NAMES = names();
/** A round begins by asking where this log starts. */
const FORMER_LOG = "rw.version.1";
let source: TestStore;
let target: TestStore;
let path: string;

beforeEach(async () => {
  [source, target, path] = await Promise.all([
    TestStore.start(),
    TestStore.start(),
    newArchivePath(),
  ]);
  await source.put(NAMES.audit, "0");
  await source.put(FORMER_LOG, "idle");
});

afterEach(() => Promise.all([source[Symbol.asyncDispose](), target[Symbol.asyncDispose]()]));

async function roundTrip(flows = false): Promise<void> {
  await backUp(source.bus, path, { ...OPTIONS, flows });
  await target.restore(path);
}

/** Changes the store before the backup's first round, and before it reads each stream's end. */
function interfere(on: {
  round?: () => Promise<unknown>;
  end?: (stream: string) => Promise<unknown>;
}): void {
  const { bus } = source;
  const getMessage = bus.jsm.streams.getMessage.bind(bus.jsm.streams);
  const streamInfo = bus.streamInfo.bind(bus);
  let round: Promise<unknown> | undefined;
  bus.jsm.streams.getMessage = async (stream, query) => {
    if (Object.values(query).includes(FORMER_LOG)) round ??= Promise.resolve(on.round?.());
    await round;
    return getMessage(stream, query);
  };
  bus.streamInfo = async (stream) => {
    if (round !== undefined) await on.end?.(stream);
    return streamInfo(stream);
  };
}

it("keeps sequences, times, headers and the creation time, also through a second backup", async () => {
  const own = headers();
  own.set("Rw-Type", "größe");
  await source.put(NAMES.blob("a", 0), "replaced");
  await source.bus.jsm
    .jetstream()
    .publish(NAMES.blob("a", 0), randomBytes(900_000), { headers: own });
  await source.put(NAMES.blob("b", 0), "deleted");
  await source.bus.jsm.streams.purge("rw-BLOBS", { filter: NAMES.blob("b", 0) });
  await roundTrip();
  await using third = await TestStore.start();
  await backUp(target.bus, path, OPTIONS);
  await third.restore(path);
  const describe = async ({ bus }: TestStore) => {
    const info = await bus.jsm.streams.info("rw-BLOBS");
    const message = await bus.jsm.streams.getMessage("rw-BLOBS", { seq: 2 });
    const data = Buffer.from(message?.data ?? []).toString("base64");
    return [
      creationTime(info),
      info.state.last_seq,
      info.state.bytes,
      message?.time,
      message?.header.get("Rw-Type"),
      data,
    ];
  };
  expect(await describe(third)).toEqual(await describe(source));
  expect((await stat(path)).mode & 0o777).toBe(0o600);
});

it.each([false, true])("includes flows only on request (%s)", async (flows) => {
  await source.put(NAMES.flow(0, "web-1", 1), "flow");
  await roundTrip(flows);
  expect(await target.values("FLOWS")).toEqual(flows ? ["flow"] : []);
});

it("never ends a stream before one that refers to it", async () => {
  const pipeline = [
    ["BLOBS", (n: number) => NAMES.blob("a", n)],
    ["CONFIG", () => NAMES.configCommit],
    ["TOKENS", (n: number) => NAMES.token(`t${n}`)],
    ["REGISTRY", (n: number) => NAMES.registryWorkload(0, `w${n}`)],
    ["CONTENT", (n: number) => NAMES.content("a", n)],
    ["RENDERED", () => NAMES.rendered],
    ["VERSIONS", () => NAMES.versions],
    ["CHECKPOINTS", (n: number) => NAMES.checkpoint("version", "a", n)],
  ] as const;
  let change = 0;
  interfere({
    async end() {
      change += 1;
      for (const [, subject] of pipeline) await source.put(subject(change), `${change}`);
    },
  });
  await roundTrip();
  const counts = await Promise.all(
    pipeline.map(
      async ([stream]) => (await target.values(stream)).filter((value) => value !== "idle").length,
    ),
  );
  expect(counts).toEqual([...new Set(counts)].sort((a, b) => b - a));
});

it("keeps a workload whose record is replaced before the backup has read it", async () => {
  const { consumers } = source.bus.jsm;
  const add = consumers.add.bind(consumers);
  const replaced = Promise.withResolvers<void>();
  consumers.add = async (stream, config) => {
    if (stream === NAMES.stream("REGISTRY")) await replaced.promise;
    return add(stream, config);
  };
  const put = (value: string) => source.put(NAMES.registryWorkload(0, "web-1"), value);
  let replacing: Promise<void> | undefined;
  interfere({
    round: () => put("old"),
    async end(stream) {
      if (stream === "rw-AUDIT") replacing ??= put("new").then(() => replaced.resolve());
      await replacing;
    },
  });
  await roundTrip();
  expect(await target.values("REGISTRY")).toEqual(["new"]);
});

it("drops the start of a log that is trimmed during the backup, which could leave a hole", async () => {
  await source.put(NAMES.versions, "1");
  interfere({
    async round() {
      for (const value of ["2", "3"]) await source.put(NAMES.versions, value);
      await source.bus.jsm.streams.purge("rw-VERSIONS", { filter: NAMES.versions, keep: 1 });
    },
  });
  await roundTrip();
  expect(await target.values("VERSIONS")).toEqual(["idle", "3"]);
});

it("continues after NATS restarts", async () => {
  interfere({
    async round() {
      await source.put(NAMES.audit, "1");
      await source.nats.restart();
    },
  });
  await roundTrip();
  expect(await target.values("AUDIT")).toEqual(["0", "1"]);
});

it.each(["interrupted", "recreated", "no data"])(
  "keeps the previous archive after the error %j",
  async (cause) => {
    await writeFile(path, "previous");
    const abort = new AbortController();
    interfere({
      async round() {
        if (cause === "interrupted") return abort.abort();
        await source.bus.jsm.streams.delete("rw-CONFIG");
        await ensureTopology(source.bus);
      },
    });
    const { bus } = cause === "no data" ? target : source;
    await expect(backUp(bus, path, { ...OPTIONS, signal: abort.signal })).rejects.toThrow(cause);
    expect(await readFile(path, "utf8")).toBe("previous");
    expect(await readdir(dirname(path))).toEqual(["archive"]);
  },
);
