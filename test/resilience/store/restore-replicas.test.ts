import { globSync, statSync } from "node:fs";
import { join } from "node:path";
import { Archive, restore } from "@ringwall/backup";
import { connectBus } from "@ringwall/bus";
import type { NatsServer } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { OPTIONS, writeArchive } from "../../../packages/operator/backup/src/testing/store.ts";
import { NatsCluster } from "../../support/chaos/nats-cluster.ts";

const RECORDS = 200;
const PAYLOAD = Buffer.alloc(500_000);
/** A replica may still be writing its last block. */
const BLOCK_BYTES = 8 * 1024 * 1024;

it("repeats an interrupted upload into three servers, and ends only when each has the records", async () => {
  await using stack = new AsyncDisposableStack();
  const { nodes, url } = stack.adopt(await NatsCluster.start(), (each) => each.stop());
  const [{ access }] = nodes as [NatsServer];
  const bus = stack.adopt(await connectBus({ ...access, url, name: "test" }), (each) =>
    each.close(),
  );
  const path = await writeArchive({
    // These are past the stream's age limit, as in an old archive.
    AUDIT: [{ subject: "rw.audit" }, { subject: "rw.audit" }],
    CONFIG: Array.from({ length: RECORDS }, () => ({ payload: PAYLOAD })),
  });
  await using archive = await Archive.open(path, OPTIONS);

  const abort = new AbortController();
  const progress = (_step: string, fraction = 0) => fraction > 0 && abort.abort();
  await expect(
    restore(bus, archive, { ...OPTIONS, signal: abort.signal, progress }),
  ).rejects.toThrow("interrupted");
  await restore(bus, archive, OPTIONS);

  for (const { storeDir } of nodes) {
    const blocks = globSync(join(storeDir, "jetstream/*/streams/rw-CONFIG/msgs/*.blk"));
    const bytes = blocks.reduce((sum, block) => sum + statSync(block).size, 0);
    expect(bytes).toBeGreaterThan(RECORDS * PAYLOAD.length - BLOCK_BYTES);
  }
}, 480_000);
