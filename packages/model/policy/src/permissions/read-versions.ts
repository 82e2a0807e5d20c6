import { readTree, type TreeFile } from "../documents/policy-tree.ts";
import type { Configuration } from "../model.ts";
import type { DocumentVersions } from "./document-versions.ts";

/** The inputs of `readVersions`. */
interface VersionSources {
  /** The configuration in force. */
  readonly before: Configuration;
  /** The configuration after the change. Absent if the change is already stored. */
  readonly after?: Configuration | undefined;
  /** Files that can come into force later. */
  readonly files: readonly TreeFile[];
  /** The paths of more such files, whose bytes are lost. */
  readonly lost?: readonly string[];
}

/** Collects the versions of documents. Each file is read by itself, so that none hides another. */
export function readVersions({ before, after, files, lost }: VersionSources): DocumentVersions {
  const trees = files.map((file) => readTree([file]));
  const existing = [...trees.map(({ configuration }) => configuration), before];
  return {
    configurations: after === undefined ? existing : [...existing, after],
    existing,
    lost: new Set(lost),
    invalid: new Set(trees.flatMap(({ unreadable }) => [...unreadable])),
  };
}
