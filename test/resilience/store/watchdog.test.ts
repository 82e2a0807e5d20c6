import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { connectBus, ensureTopology } from "@ringwall/bus";
import { keysIn } from "@ringwall/keys";
import { expect, it, onTestFinished } from "vitest";
import { SmallDisk } from "../../support/chaos/small-disk.ts";
import { loopbackAddress, ServerShell } from "../../system/e2e/server-shell.ts";

const WAIT = { timeout: 100_000, interval: 500 };

it("a single server writes again once its full disk has room", async (context) => {
  const disk = await SmallDisk.mount(48);
  if (typeof disk === "string") return context.skip(disk);
  onTestFinished(() => disk.unmount());
  await using shell = new ServerShell();
  const address = `${loopbackAddress()}:14222`;
  const init = await shell.run(`ringwall server init --url ${address} --dir one --no-systemd`);
  expect(init.code, init.stderr).toBe(0);
  const folder = join(shell.home, "one");
  rmSync(join(folder, "data"), { recursive: true, force: true });
  symlinkSync(disk.directory, join(folder, "data"));
  // A background job would inherit an ignored SIGINT, so the loop runs in the foreground.
  shell.start(
    "cd one; while :; do bash nats-watchdog.sh nats-server --config nats.conf || :; done",
  );
  const keys = keysIn(join(folder, "keys/version-keeper"));
  const bus = await connectBus({ url: `nats://${address}`, keys, name: "test" });
  onTestFinished(() => bus.close());
  await ensureTopology(bus);
  const write = () =>
    bus.nc.request(bus.names.blob("0", 0), new Uint8Array(100_000), { timeout: 2000 }).then(
      (answer) => answer.json<{ seq?: number }>().seq ?? 0,
      () => 0,
    );
  expect(await write()).toBe(1);

  await disk.fill();
  expect(await write()).toBe(0);
  await disk.empty();
  await expect.poll(write, WAIT).toBeGreaterThan(1);
}, 200_000);
