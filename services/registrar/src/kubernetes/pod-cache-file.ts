import { createReadStream } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import { SERVICE_VERSION } from "@ringwall/bus";
import { type Pod, shareWithReplicas } from "@ringwall/kubernetes";

// The file is a zstd frame with a checksum. It holds lines of JSON: a header, and then arrays of pods.

/** The registrar handles its messages between two lines. */
const PODS_PER_LINE = 250;

interface Header {
  /** Another release may read other fields of a pod. */
  readonly release: string;
  readonly pods: number;
}

/** Replaces the file. A write that is cut short leaves one that `readPodCache` rejects. */
export async function writePodCache(path: string, pods: readonly Pod[]): Promise<void> {
  const compress = createZstdCompress({ params: { [constants.ZSTD_c_checksumFlag]: 1 } });
  const bytes = await buffer(Readable.from(linesOf(pods)).compose(compress));
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  try {
    await writeFile(path, bytes, { mode: 0o600 });
  } catch (error) {
    // On a full disk, a partial file would take the room that the journals need.
    await rm(path, { force: true }).catch(() => undefined);
    throw error;
  }
}

function* linesOf(pods: readonly Pod[]): Generator<string> {
  yield `${JSON.stringify({ release: SERVICE_VERSION, pods: pods.length } satisfies Header)}\n`;
  for (let start = 0; start < pods.length; start += PODS_PER_LINE)
    yield `${JSON.stringify(pods.slice(start, start + PODS_PER_LINE))}\n`;
}

/** Rejects if the file is missing, damaged or from another release. */
export async function readPodCache(path: string, signal: AbortSignal): Promise<Pod[]> {
  const pods: Pod[] = [];
  let header: Header | undefined;
  const parse = async (text: AsyncIterable<string>): Promise<void> => {
    let partial = "";
    for await (const chunk of text) {
      const lines = chunk.split("\n");
      lines[0] = partial + lines[0];
      partial = lines.pop() ?? "";
      for (const line of lines) {
        if (header === undefined) header = JSON.parse(line) as Header;
        else pods.push(...(JSON.parse(line) as Pod[]).map(shareWithReplicas));
        if (header.release !== SERVICE_VERSION) throw new Error("another release wrote it");
      }
    }
  };
  const decompress = createZstdDecompress().setEncoding("utf8");
  await pipeline(createReadStream(path), decompress, parse, { signal });
  if (pods.length !== header?.pods) throw new Error("it is incomplete");
  return pods;
}
