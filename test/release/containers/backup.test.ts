// Follows docs/operations/backup.md and restore.md with an archive that nobody asked for.
import { eventually } from "@ringwall/testkit";
import { it } from "vitest";
import { readBlocks } from "./documented.ts";
import { useCompose } from "./fixture.ts";
import { SYNCED_MS } from "./tour.ts";
import { CLI, CONSOLE_URL } from "./workstation.ts";

const { plane, workstation } = await useCompose();

it("the service `backup` writes archives by itself, and one is restored", async () => {
  const read = () => workstation.run(`${CLI} history --json && ${CLI} token list --json`);
  const readNewest = () =>
    workstation.run(`${readBlocks("copy-backups")}\nls ~/ringwall-backups/*.backup | tail -n 1`);
  await workstation.run("docker compose build");
  const up = await workstation.start("docker compose up");
  await up.waitFor(CONSOLE_URL);
  await plane.healthy();
  const [first, before] = [await readNewest(), await read()];
  // It backs up at each start, which spares the test a day.
  await workstation.run("docker compose restart --no-deps backup");
  const newest = await eventually("a new archive", readNewest, (file) => file !== first, SYNCED_MS);
  await workstation.run(`${CLI} token create --id after-daily`);
  await workstation.run(
    `cp ${newest.trim()} ~/ringwall.backup; chown --reference ~ ~/ringwall.backup`,
  );
  await workstation.run(readBlocks("restore"));
  const attempt = () => read().catch(String);
  await eventually("the restored state", attempt, (state) => state === before, SYNCED_MS);
});
