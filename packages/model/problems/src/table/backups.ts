/** The problems of backups. */
import { count, utcText } from "@ringwall/basics";
import type { OverdueBackup } from "@ringwall/wire";
import { type ProblemType, single } from "../problem-type.ts";

const DAY_MS = 86_400_000;

export const BACKUP_PROBLEMS = {
  "backup-overdue": {
    title: "Backup overdue",
    topic: "backup",
    severity: "warning",
    find: ({ overdueBackup }) => single(overdueBackup && describe(overdueBackup)),
    remedy: "read the log of the daily backups, or set them up: see docs/operations/backup.md",
    alert: "backup-overdue",
  },
} as const satisfies Record<string, ProblemType>;

function describe({ lastUnixMs, ageMs }: OverdueBackup): string {
  if (lastUnixMs === 0n) return "no backup of this store is recorded";
  const days = Math.floor(Number(ageMs) / DAY_MS);
  const age = days === 0 ? "" : `, ${count(days, "day")} ago`;
  return `the last backup was made ${utcText(lastUnixMs)}${age}`;
}
