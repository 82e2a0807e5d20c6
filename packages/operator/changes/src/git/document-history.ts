import { createHash } from "node:crypto";
import { join } from "node:path";
import {
  Content,
  type Layer,
  lineEndForms,
  parseRepoPath,
  RINGWALL,
  storedPath,
  type Target,
} from "@ringwall/declared";
import { git } from "./git.ts";

/** One version of a document in Git. The blob's id is all zeros if a commit deleted the file. */
interface Version {
  readonly layer: Layer;
  readonly blob: string;
}

const SHA1_LENGTH = 40;

/** The versions that a range of Git commits gave the documents of one target. Read on first use. */
export class DocumentHistory {
  readonly #read: () => Promise<ReadonlyMap<string, readonly Version[]>>;
  #versions: Promise<ReadonlyMap<string, readonly Version[]>> | undefined;

  constructor(root: string, { gateway, environment }: Target, range: string) {
    this.#read = () => readVersions(join(root, "gateways", gateway), environment, range);
  }

  /**
   * True if a commit wrote these bytes to a document, apart from line ends, or deleted it if there are
   * none. Without a `layer`, either counts.
   */
  async had(
    path: string,
    layer: Layer | undefined,
    bytes: Uint8Array | undefined,
  ): Promise<boolean> {
    this.#versions ??= this.#read();
    const versions = (await this.#versions).get(path) ?? [];
    return versions.some(
      (each) => (layer ?? each.layer) === each.layer && isBlob(each.blob, bytes),
    );
  }
}

function isBlob(id: string, bytes: Uint8Array | undefined): boolean {
  if (bytes === undefined) return /^0+$/.test(id);
  return lineEndForms(new Content(bytes)).some((form) => {
    const hash = createHash(id.length === SHA1_LENGTH ? "sha1" : "sha256");
    return hash.update(`blob ${form.size}\0`).update(form.bytes).digest("hex") === id;
  });
}

/** A range that this clone lacks has no versions. */
async function readVersions(
  folder: string,
  environment: string,
  range: string,
): Promise<ReadonlyMap<string, readonly Version[]>> {
  const format = ["--raw", "-z", "--no-abbrev", "--no-renames", "--no-show-signature", "--format="];
  const { code, text } = await git(folder, ["log", ...format, "--relative", range, "--", "."]);
  const versions = new Map<string, Version[]>();
  if (code !== 0) return versions;
  for (const [, blob = "", file = ""] of text.matchAll(/ ([0-9a-f]{40,64}) [A-Z]\0([^\0]+)/g)) {
    const place = parseRepoPath(RINGWALL, file);
    if (place === undefined || (place.environment ?? environment) !== environment) continue;
    const path = storedPath(RINGWALL, place.path);
    const layer = place.environment === undefined ? "core" : "environment";
    const known = versions.get(path) ?? [];
    known.push({ layer, blob });
    versions.set(path, known);
  }
  return versions;
}
