import { connectBus, diffTopology, ensureTopology } from "@ringwall/bus";
import { headerLines } from "@ringwall/bus/store";
import { names, purgeHeaders } from "@ringwall/streams";
import { expect, it } from "vitest";
import { Archive } from "../archive/archive.ts";
import { backUp } from "../capture/back-up.ts";
import { OPTIONS, TestStore, writeArchive } from "../testing/store.ts";
import { claimRestore } from "./check-target.ts";
import { restore } from "./restore.ts";

const NAMES = names();
/** Fills several blocks of an archive. */
const LARGE = Array.from({ length: 6 }, () => ({ payload: Buffer.alloc(600_000) }));

it("does not bring back a removed workload whose removal marker has expired", async () => {
  await using store = await TestStore.start();
  const subject = NAMES.registryWorkload(0, "removed");
  const marker = { subject, headers: headerLines(purgeHeaders("24h")), payload: new Uint8Array() };
  const kept = { subject: NAMES.registryWorkload(0, "kept"), payload: Buffer.from("kept") };
  await store.restore(
    await writeArchive({ REGISTRY: [{ subject }, { subject: kept.subject }, kept, marker] }),
  );
  expect(await store.values("REGISTRY")).toEqual(["kept"]);
});

it("restores an old archive without the records that have aged out", async () => {
  await using store = await TestStore.start();
  await store.restore(await writeArchive({ AUDIT: [{ subject: NAMES.audit }], CONFIG: [{}] }));
  await expect.poll(() => store.values("AUDIT"), { timeout: 60_000 }).toEqual([]);
  expect(await store.values("CONFIG")).toEqual(["value"]);
});

it("refuses an unsuitable archive or target, and changes nothing", async () => {
  await using store = await TestStore.start();
  const { bus } = store;
  const path = await writeArchive({ CONFIG: [{}] });
  const created = async () => (await bus.jsm.streams.list().next()).map((info) => info.created);
  const before = await created();
  await expect(store.restore(path, { installation: "other" })).rejects.toThrow(
    "another installation",
  );
  await expect(store.restore(path, { environment: "test" })).rejects.toThrow('environment "prod"');
  await expect(store.restore(path, { replicas: 3 })).rejects.toThrow("need a cluster");
  {
    using _claim = await claimRestore(bus);
    await expect(store.restore(path)).rejects.toThrow("another restore");
  }
  const busyService = bus.nc.subscribe(NAMES.api("service.status"));
  await expect(store.restore(path)).rejects.toThrow("services are running");
  busyService.unsubscribe();
  await store.put(NAMES.registryOwner(0), "owner");
  await store.put(NAMES.registryWorkload(0, "web-1"), "workload");
  await expect(store.restore(path)).rejects.toThrow("not empty");
  Object.assign(bus.nc.info ?? {}, { version: "2.14.0" });
  await expect(store.restore(path)).rejects.toThrow("needs 2.15");
  const other = await connectBus({ ...store.nats.access, name: "test", prefix: "other" });
  await using archive = await Archive.open(path, OPTIONS);
  await expect(restore(other, archive, OPTIONS).finally(() => other.close())).rejects.toThrow(
    'prefix "rw"',
  );
  expect(await created()).toEqual(before);
});

it("locks the store after an interruption within a stream, until the restore is repeated", async () => {
  await using store = await TestStore.start();
  const path = await writeArchive({ CONFIG: LARGE });
  const abort = new AbortController();
  const progress = (_step: string, fraction = 0) => fraction > 0 && abort.abort();
  await expect(store.restore(path, { signal: abort.signal, progress })).rejects.toThrow(
    "interrupted",
  );
  await expect(ensureTopology(store.bus)).rejects.toThrow("unfinished");
  await expect(backUp(store.bus, path, OPTIONS)).rejects.toThrow("unfinished");
  await store.restore(path);
  expect(await store.values("CONFIG")).toHaveLength(LARGE.length);
  expect(await diffTopology(store.bus)).toEqual([]);
});

it("completes a restore that ended just after unlocking, but refuses once the store has changed", async () => {
  await using store = await TestStore.start();
  const path = await writeArchive({ CONFIG: [{}] });
  await store.restore(path);
  await store.bus.jsm.streams.delete(NAMES.stream("OWNERS"));
  await store.restore(path);
  expect(await diffTopology(store.bus)).toEqual([]);
  await store.put(NAMES.configCommit, "newer");
  await expect(store.restore(path)).rejects.toThrow("not empty");
  expect(await store.values("CONFIG")).toEqual(["value", "newer"]);
});

it("fails and leaves the store locked if the archive does not fit", async () => {
  await using store = await TestStore.start({ jetstream: "max_file_store: 1MB" });
  await expect(store.restore(await writeArchive({ CONFIG: LARGE }))).rejects.toThrow(
    "insufficient storage",
  );
  await expect(ensureTopology(store.bus)).rejects.toThrow("unfinished");
});
