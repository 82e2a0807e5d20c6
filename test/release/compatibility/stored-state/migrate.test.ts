import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { connectBus } from "@ringwall/bus/client";
import { creationTime } from "@ringwall/bus/store";
import { initKeys } from "@ringwall/keys";
import { eventually, freePort, natsServerBinary, startNats } from "@ringwall/testkit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { runCommand } from "../../../support/cli/command.ts";
import { unpackFixture } from "./fixture.ts";

let directory: string;
let store: string;
let oldStreams: string;
let newStreams: string;
let original: Record<string, string>;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-migrate-"));
  await unpackFixture("format-1", directory);
  const options = { prefix: "rw", url: "nats://127.0.0.1", nowMs: Date.now() };
  const root = await initKeys(join(directory, "keys"), options);
  // The migration must work while the root keys are offline.
  await rm(join(directory, "keys", "root"), { recursive: true });
  store = join(directory, "nats");
  oldStreams = join(store, "jetstream", "$G", "streams");
  newStreams = join(store, "jetstream", `${root.planes.get("rw")?.control.key.publicKey}/streams`);
  original = await readTree(oldStreams);
});

afterEach(() => rm(directory, { recursive: true, force: true }));

async function readTree(root: string): Promise<Record<string, string>> {
  const tree: Record<string, string> = {};
  for (const entry of await readdir(root, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) tree[relative(root, path)] = await readFile(path, "base64");
  }
  return tree;
}

/** Other tests run servers of their own, hence --assume-stopped. */
function migrate(...args: readonly string[]) {
  const keys = join(directory, "keys");
  return runCommand(["migrate", "--store", store, "--keys", keys, "--assume-stopped", ...args]);
}

async function expectRefusal(code: number, message: string, ...args: readonly string[]) {
  const before = await readTree(store);
  const outcome = await migrate(...args);
  expect(outcome.stderr).toContain(message);
  expect(outcome.code).toBe(code);
  expect(await readTree(store)).toEqual(before);
}

/** Runs nats-server on the format 1 store, with a user and password as that release did. */
async function startOldServer() {
  const port = await freePort();
  const settings = [
    `listen: "127.0.0.1:${port}"`,
    "jetstream { store_dir: nats }",
    "authorization { user: control, password: test, timeout: 30 }",
  ];
  await writeFile(join(directory, "old.conf"), settings.join("\n"));
  const server = spawn(natsServerBinary(), ["-c", "old.conf"], { cwd: directory });
  const closed = once(server, "close");
  let log = "";
  server.stderr.on("data", (text: Buffer) => {
    log += text;
  });
  await eventually("nats-server is ready", () => log.includes("Server is ready"), Boolean, 60_000);
  return {
    url: `nats://control:test@127.0.0.1:${port}`,
    pid: server.pid,
    async [Symbol.asyncDispose]() {
      server.kill();
      await closed;
    },
  };
}

describe("ringwall migrate --store", () => {
  it("previews, moves every byte, leaves other streams alone, and can be repeated", async () => {
    await cp(join(oldStreams, "rw-CONFIG"), join(oldStreams, "rw-eu-CONFIG"), { recursive: true });
    const before = await readTree(store);
    const preview = JSON.parse((await migrate("--dry-run", "--json")).stdout);
    expect(preview).toMatchObject({ dryRun: true, setAside: null });
    expect(preview.streams).toContain("KV_rw-REGISTRY");
    expect(await readTree(store)).toEqual(before);

    expect(JSON.parse((await migrate("--json")).stdout)).toEqual({ ...preview, dryRun: false });
    expect(await readdir(oldStreams)).toEqual(["rw-eu-CONFIG"]);
    expect(await migrate()).toMatchObject({ code: 0, stdout: expect.stringContaining("nothing") });
    expect(await readTree(newStreams)).toEqual(original);
  });

  it("resumes an interrupted run and keeps the streams of a premature start", async () => {
    const staging = join(oldStreams, "..", "migrating-rw");
    await mkdir(staging);
    await rename(join(oldStreams, "rw-CONFIG"), join(staging, "rw-CONFIG"));
    await mkdir(join(newStreams, "rw-CONFIG", "msgs"), { recursive: true });
    await writeFile(join(newStreams, "rw-CONFIG", "msgs", "1.blk"), "");
    await cp(join(oldStreams, "KV_rw-REGISTRY"), join(newStreams, "KV_rw-REGISTRY"), {
      recursive: true,
    });
    const premature = await readTree(newStreams);

    const { setAside } = JSON.parse((await migrate("--json")).stdout);
    expect(await readTree(newStreams)).toEqual(original);
    expect(await readTree(setAside)).toEqual(premature);
  });

  it("refuses if both formats hold commits", async () => {
    await cp(oldStreams, newStreams, { recursive: true });
    await expectRefusal(6, "a configuration in both formats");
  });

  it("refuses the store of a cluster", async () => {
    await mkdir(join(store, "jetstream", "$SYS", "_js_", "_meta_"), { recursive: true });
    await expectRefusal(6, "belongs to a NATS cluster");
  });

  it("rejects a wrong prefix or directory", async () => {
    await expectRefusal(2, 'no account for the prefix "other"', "--prefix", "other");
    await expectRefusal(2, "has no streams", "--store", directory);
  });

  it.runIf(process.platform === "linux")("refuses while a server uses the store", async () => {
    await using server = await startOldServer();
    const { code, stderr } = await migrate();
    expect(stderr).toContain(`(process ${server.pid}) is using the store`);
    expect(code).toBe(6);
    expect(await readdir(join(store, "jetstream"))).toEqual(["$G"]);
  });
});

describe("ringwall migrate --from", () => {
  it("copies the streams, resumes, and never overwrites a different stream", async () => {
    await using source = await startOldServer();
    const target = await startNats();
    const bus = await connectBus({ ...target.access, name: "test" });
    const reach = ["--context", target.keysOf("admin"), "--nats-url", target.url];
    const copy = (...args: readonly string[]) =>
      runCommand([...reach, "migrate", "--from", source.url, ...args]);
    try {
      const preview = JSON.parse((await copy("--json", "--dry-run")).stdout);
      expect(await bus.jsm.streams.names().next()).toEqual([]);
      expect(JSON.parse((await copy("--json")).stdout).streams).toEqual(preview.streams);
      expect((await bus.jsm.streams.info("rw-CONFIG")).state.messages).toBe(3);
      // Checkpoints name the original creation time, which precedes every record.
      const registry = await bus.jsm.streams.info("KV_rw-REGISTRY");
      expect(Date.parse(creationTime(registry))).toBeLessThanOrEqual(
        Date.parse(registry.state.first_ts),
      );

      await bus.jsm.streams.delete("rw-CONFIG");
      expect(JSON.parse((await copy("--json")).stdout).streams).toEqual(["rw-CONFIG"]);

      await bus.nc.request("rw.config.commit", "newer", { timeout: 30_000 });
      const refused = await copy();
      expect(refused.stderr).toContain("already has different streams: rw-CONFIG");
      expect(refused.code).toBe(6);
      expect((await bus.jsm.streams.info("rw-CONFIG")).state.messages).toBe(4);
    } finally {
      await bus.close();
      await target.stop();
    }
  });
});
