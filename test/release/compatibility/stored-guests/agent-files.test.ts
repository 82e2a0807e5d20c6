import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { bootId } from "../../../../packages/base/files/src/index.ts";
import { hasStandIn } from "../../../../packages/host/agent/src/guests/guest-record.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import {
  describeHost,
  GOLDEN_BOOT,
  type GoldenHost,
  HOST,
  loadAgent,
  replaceBootId,
} from "./agent-files.ts";
import { unpackFiles } from "./golden-file.ts";

const code = await loadAgent(ROOT);
describe.each(["0.8.0", "0.9.0"])("the files of a %s agent", { tags: "core" }, (release) => {
  const golden: Record<string, GoldenHost> = JSON.parse(
    readFileSync(new URL(`agent-${release}.json`, import.meta.url), "utf8"),
  );

  async function unpack(title: string): Promise<{ root: string; state: string; spare: string }> {
    const host = golden[title];
    if (host === undefined) throw new Error(`the golden file lacks "${title}"`);
    const root = await mkdtemp(join(tmpdir(), "ringwall-agent-files-"));
    onTestFinished(() => rm(root, { recursive: true, force: true }));
    await unpackFiles(host, root);
    if ("state/containers" in host.files)
      await replaceBootId(join(root, "state/containers"), GOLDEN_BOOT, await bootId());
    return { root, state: join(root, "state"), spare: join(root, "run") };
  }

  it.each(Object.keys(golden))("give the same policies and table for %s", async (title) => {
    const { root } = await unpack(title);
    const found = await describeHost(code, root);
    expect(found).toEqual(golden[title]?.expected);
    expect(found).toMatchObject({ faults: [] });
  });

  it.each(Object.keys(golden))("keep their meaning when rewritten, for %s", async (title) => {
    const { root, state, spare } = await unpack(title);
    const policies = new code.FileStore(HOST, state, spare);
    const { record, unstored, rollback } = await policies.load();
    if (record) await policies.save({ ...record });
    if (unstored) await policies.saveFallback(unstored);
    if (rollback) await policies.saveRollback(rollback);
    const containers = new code.ContainerMemoryFile(state);
    const memory = await containers.load();
    if (memory) await containers.save(memory);
    const guests = new code.GuestFileStore(HOST, state, spare);
    const { saved, latest } = await guests.load();
    await guests.save({ ...saved, networks: ["10.5.0.0/24"] });
    await guests.save(saved);
    await guests.prepare(latest);
    expect(await readdir(join(state, "guests"))).toEqual(["journal"]);
    expect(await describeHost(code, root)).toEqual(golden[title]?.expected);
  });

  it("keep the spare directory's guests through ten restarts on a disk that still fails", async () => {
    const { state, spare } = await unpack("guests on a failing disk");
    await mkdir(join(state, "guests", "journal.tmp"));
    const { latest } = await new code.GuestFileStore(HOST, state, spare).load();
    for (let restart = 1; restart <= 10; restart += 1) {
      const store = new code.GuestFileStore(HOST, state, spare);
      const found = await store.load();
      expect([found.latest, found.faults]).toEqual([latest, []]);
      await expect(store.save(found.latest)).rejects.toMatchObject({ code: "store-unwritable" });
    }
  });

  it("have a watermark that closes every enforced guest if the journal is lost", async () => {
    const { state } = await unpack("guests on a working disk");
    const { saved } = await new code.GuestFileStore(HOST, state).load();
    await rm(join(state, "guests"), { recursive: true });
    const { latest } = await new code.GuestFileStore(HOST, state).load();
    const closed = [...latest.guests.values()].filter(hasStandIn);
    expect(closed.map(({ workload, version }) => [workload, version])).toEqual(
      [...saved.guests.keys()].map((workload) => [workload, 2n]),
    );
    expect(closed).toHaveLength(4);
  });
});
