import { constants } from "node:buffer";
import { mkdir, readFile, stat } from "node:fs/promises";
import { resolve } from "node:path";
import type { ServiceProcess } from "../plane/service-process.ts";
import { bytesByRetainer } from "./retainers.ts";

const RETAINERS_LISTED = 12;

/**
 * Writes each service's heap snapshot to `directory`, and prints where its resident memory goes.
 * Call it last, because a snapshot stops a service for seconds.
 */
export async function reportHeaps(
  services: readonly ServiceProcess[],
  pods: number,
  directory: string,
): Promise<void> {
  await mkdir(directory, { recursive: true });
  const snapshots = await Promise.all(
    services.map(async (service) => {
      const file = resolve(directory, `${pods}-${service.name}.heapsnapshot`);
      return { file, ...(await service.heapSnapshot(file)) };
    }),
  );
  const print = (label: string, bytes: number) => {
    const cells = [(bytes / 2 ** 20).toFixed(1), (bytes / pods).toFixed(0)];
    process.stdout.write(`${cells.map((cell) => cell.padStart(8)).join("")}  ${label}\n`);
  };
  for (const { file, before, after } of snapshots) {
    process.stdout.write(`\n${file}\n     MiB   B/pod\n`);
    print("resident", before.rss);
    print("  live heap", after.heapUsed);
    print("  garbage and free space in the heap", before.heapTotal - after.heapUsed);
    print("  live buffers", after.external);
    print("  dead buffers", before.external - after.external);
    print(
      "  Node's code, malloc and pooled pages",
      before.rss - before.heapTotal - before.external,
    );
    if ((await stat(file)).size > constants.MAX_STRING_LENGTH) {
      process.stdout.write("The snapshot is too large to list its retainers; use fewer pods.\n");
      continue;
    }
    const retainers = [...bytesByRetainer(JSON.parse(await readFile(file, "utf8")))];
    retainers.sort(([, a], [, b]) => b - a);
    for (const [retainer, bytes] of retainers.slice(0, RETAINERS_LISTED)) print(retainer, bytes);
  }
}
