import { statfs } from "node:fs/promises";
import { messageOf } from "@ringwall/basics";
import {
  BALLAST_PART_BYTES,
  type Bus,
  fetchBallast,
  fetchMonitorPage,
  fetchStoreUsages,
  field,
  readReserveState,
  STORE_RESERVED_RATIO,
  STORE_WARN_RATIO,
  type StoreUsage,
} from "@ringwall/bus/client";
import { type Check, fail, ok, warn } from "@ringwall/host-setup/check";
import type { StoreStatus } from "@ringwall/wire";
import { problemChecks } from "./problem-checks.ts";

const RESERVE = "reserve";
const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;

/**
 * Checks how full the store is, and whether it has room for quarantines and revocations. `reports`
 * come from the services that can see the server's limit.
 */
export async function roomChecks(
  bus: Bus,
  url: string | undefined,
  reports: readonly StoreStatus[],
): Promise<readonly Check[]> {
  try {
    const usages = await fetchStoreUsages(bus, url);
    return [
      ...checkUsage(usages[0], url ? [] : reports),
      await checkReserve(bus, usages, reports),
      ...(url ? await checkDisk(url) : []),
    ];
  } catch (error) {
    return [warn("room", messageOf(error), "`ringwall status` shows whether NATS is reachable")];
  }
}

function checkUsage(use: StoreUsage | undefined, reports: readonly StoreStatus[]): Check[] {
  const subject = "room";
  if (use === undefined && reports.length === 0) {
    return [ok(subject, "no storage limit is visible to this client")];
  }
  const share = Math.max(use?.share ?? 0, ...reports.map(({ usedRatio }) => usedRatio));
  const found =
    use?.share === share
      ? `${mib(use.usedBytes)} of ${mib(use.limitBytes)} MiB of ${use.what} are used`
      : `the store is ${Math.floor(share * 100)}% full`;
  return share < STORE_WARN_RATIO
    ? [ok(subject, found)]
    : problemChecks({ storeWarnings: [found] });
}

async function checkReserve(
  bus: Bus,
  usages: readonly StoreUsage[],
  reports: readonly StoreStatus[],
): Promise<Check> {
  if (((await readReserveState(bus))?.state ?? "kept") !== "kept") {
    const found =
      "the store is full, and the room for quarantines and revocations is being used up";
    return fail(RESERVE, found, "raise max_file_store, or the account's limit");
  }
  const limited = usages.find(({ of }) => of === "stream");
  if (limited !== undefined) {
    const found = `${limited.what} has a limit of its own, within which no room is kept for quarantines`;
    return warn(RESERVE, found, "remove the limit with `ringwall topology apply`");
  }
  const { subjects, wantedParts } = await fetchBallast(bus);
  const ballastBytes = subjects.size * BALLAST_PART_BYTES;
  const margin = `the last ${Math.round((1 - STORE_RESERVED_RATIO) * 100)}%`;
  const isLimitSeen = reports.some(({ usedRatio }) => usedRatio > 0);
  const hasAccountLimit = usages.some(({ of }) => of === "account");
  const kept = [
    ...(isLimitSeen ? [`${margin} of the store`] : []),
    ...(hasAccountLimit && !isLimitSeen ? [`${margin} of the account's store`] : []),
    ...(ballastBytes > 0 ? [`${mib(ballastBytes)} MiB of ballast`] : []),
  ];
  if (kept.length > 0) {
    return ok(
      RESERVE,
      `${kept.join(" and ")} for quarantines and revocations, unless the disk fills first`,
    );
  }
  const isCluster = Boolean(bus.nc.info?.cluster);
  if (!isCluster && wantedParts === 0) return ok(RESERVE, "not needed before the first commit");
  return warn(
    RESERVE,
    "no room is kept for quarantines and revocations, so a full store would refuse them",
    isCluster
      ? "set RINGWALL_NATS_MONITOR_URL for the services, and check that it answers"
      : "start a version-keeper, and raise max_file_store if the store is full",
  );
}

/** NATS does not report its free disk space, so that is measured only on the server's own machine. */
async function checkDisk(url: string): Promise<readonly Check[]> {
  const subject = "disk";
  const [health, page] = await Promise.all(
    ["/healthz", "/jsz"].map((path) => fetchMonitorPage(url, path).catch(() => undefined)),
  );
  const error = field(health, "error");
  if (typeof error === "string" && error.includes("no space left")) {
    const found =
      "the disk of NATS is or was full, so even quarantines and revocations are refused";
    return [
      fail(
        subject,
        found,
        "free disk space; restart nats-server if that does not happen by itself",
      ),
    ];
  }
  const [folder, limit] = ["store_dir", "max_storage"].map((key) =>
    field(field(page, "config"), key),
  );
  if (typeof folder !== "string" || !LOOPBACK.test(new URL(url).hostname)) return [];
  const disk = await statfs(folder).catch(() => undefined);
  if (disk === undefined) return [];
  const freeBytes = disk.bavail * disk.bsize;
  const neededBytes = Number(limit) - Number(field(page, "storage"));
  const found = `${mib(freeBytes)} MiB are free, and the store may grow by ${mib(Math.max(0, neededBytes))} MiB`;
  const todo = "enlarge the disk or lower max_file_store: a full disk refuses even quarantines";
  return [freeBytes >= neededBytes ? ok(subject, found) : warn(subject, found, todo)];
}

function mib(bytes: number): string {
  return (bytes / 2 ** 20).toFixed(0);
}
