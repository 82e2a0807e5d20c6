import { readFileSync } from "node:fs";
import type { GuestState } from "../../guests/guest-record.ts";
import { body, stateWith } from "../../guests/testing/pushes.ts";
import type { DiskImage } from "./crash-disk.ts";

const GOLDEN = new URL(
  "../../../../../../test/release/compatibility/stored-guests/agent-0.8.0.json",
  import.meta.url,
);

const FILES: Readonly<Record<string, string>> = JSON.parse(readFileSync(GOLDEN, "utf8"))[
  "two guests in the state directory"
].files;

/** The guests of `node-1` that the golden snapshot holds. */
export const SNAPSHOT_GUESTS: GuestState = stateWith(
  2n,
  { a: body(80, ["10.1.0.0/16", "10.2.0.0/16", "10.0.0.2/32"]) },
  stateWith(1n, { a: body(80, ["10.0.0.0/8"]), b: body(443, ["10.9.0.0/16"]) }),
);

/** Returns the files of the golden snapshot, with their paths in a state or spare directory. */
export function snapshotIn(directory: string): DiskImage {
  return new Map(
    Object.entries(FILES).map(([name, bytes]) => [
      name.replace(/^state/, directory),
      Buffer.from(bytes, "base64"),
    ]),
  );
}
