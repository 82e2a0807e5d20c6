import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { GuestPushSchema, InputsSchema } from "@ringwall/wire";
import { beforeEach, describe, expect, it } from "vitest";
import { GuestBench } from "../runtime/testing/guest-bench.ts";
import { GuestFileStore } from "./guest-file-store.ts";

const INPUTS = create(InputsSchema, {
  generation: 7n,
  configSequence: 9n,
  commitId: new Uint8Array(32).fill(9),
  registryRevision: 5n,
  registryTakeover: { partition: 1, revision: 2n, id: 3 },
});

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-closings-"));
  return () => rm(directory, { recursive: true, force: true });
});

/** Starts an agent with the guests in `directory`. */
async function start(): Promise<GuestBench> {
  const [node, store] = [new GuestBench(), new GuestFileStore("node", directory)];
  node.store.loads = await store.load();
  await node.restart();
  return node;
}

const closed = (node: GuestBench) => [...(node.enforcer.installed?.closedForeign ?? [])];

describe("the closings of other hosts' guests", () => {
  it("are claimed with their inputs after a restart, until they are opened", async () => {
    const before = await start();
    await before.push(create(GuestPushSchema, { closeForeign: ["vm"], closingInputs: [INPUTS] }));
    before.store.loads = undefined;
    await new GuestFileStore("node", directory).save((await before.store.load()).latest);
    const node = await start();
    expect(closed(node)).toEqual(["vm"]);
    expect(node.hello.guests?.claims).toMatchObject([{ workload: "vm", closingInputs: INPUTS }]);
    expect(node.hello.guests?.claims[0]?.claim).toBeUndefined();
    await node.push(create(GuestPushSchema, { openForeign: ["vm"] }));
    expect(closed(node)).toEqual([]);
    expect(await node.claims()).toEqual({});
  });

  it.each([
    ["only ids", "db-1\nshop/db"],
    ["damaged inputs", "db-1 ff\nshop/db zz"],
  ])("stay in force if the file has %s", async (_what, text) => {
    await writeFile(join(directory, "guests.foreign"), text);
    expect(closed(await start())).toEqual(["db-1", "shop/db"]);
    const store = new GuestFileStore("node", directory);
    await store.save((await store.load()).latest);
    expect(closed(await start())).toEqual(["db-1", "shop/db"]);
  });
});
