import { stat } from "node:fs/promises";
import { OperatorError, systemCode } from "@ringwall/basics";
import { fileError } from "../archive/file-error.ts";
import type { Job } from "../job.ts";
import { findLostStreams, readHistory } from "./history.ts";

const NAME_ANOTHER = "name another file, or a directory for dated files";

/**
 * Throws OperatorError `refused` unless the file at `path` is missing, is empty, or is an archive
 * whose whole history the archive at `draft` has too.
 */
export async function checkReplaceable(path: string, draft: string, job: Job): Promise<void> {
  const existing = await stat(path).catch((error: unknown) => {
    if (systemCode(error) !== "ENOENT") throw fileError("read", path, error);
  });
  if (existing === undefined || existing.size === 0) return;
  const earlier = await readHistory(path, job).catch((error: unknown) => {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    throw new OperatorError("refused", `${error.message}; it was not replaced`, {
      hint: `move it away, or ${NAME_ANOTHER}`,
    });
  });
  const lost = findLostStreams(earlier, await readHistory(draft, job));
  if (lost.length === 0) return;
  throw new OperatorError("refused", `${path} has history that this store lacks`, {
    lines: [
      "The store was lost or restored since, or is another one. The file was kept.",
      `Streams that differ: ${lost.join(" ")}`,
    ],
    data: { streams: lost },
    hint: `restore that archive, or ${NAME_ANOTHER}`,
  });
}
