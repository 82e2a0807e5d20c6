import { expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { Places, WAIT } from "./places.ts";

it.skipIf(NO_BROWSER !== "")("a store without a recent backup", { timeout: 300_000 }, async () => {
  const environment = { RINGWALL_KEEPER_BACKUP_OVERDUE_MS: "1" };
  await using places = await Places.start({ settings: { "control-plane": { environment } } });
  const { plane } = places;
  await places.expectProblem("backup-overdue", "no backup of this store is recorded");

  await plane.must(["--context", plane.nats.keysOf("backup"), "backup", plane.directory]);
  await plane.stop();
  await plane.startAll();
  // An alert is repeated only when its subjects change.
  const inAlert = "backup";
  await places.expectProblem("backup-overdue", "the last backup was made 2", { inAlert });
});

it.skipIf(NO_BROWSER !== "")("none once a backup is made", { timeout: 300_000 }, async () => {
  const environment = { RINGWALL_KEEPER_BACKUP_OVERDUE_MS: "20000" };
  await using places = await Places.start({ settings: { "control-plane": { environment } } });
  const { plane } = places;
  await places.expectProblem("backup-overdue", "no backup of this store is recorded");
  const statusAfterBackup = async () => {
    await plane.must(["backup", plane.directory]);
    return plane.must(["status"]);
  };
  await expect.poll(statusAfterBackup, WAIT).not.toMatch(/^backup /m);
});
