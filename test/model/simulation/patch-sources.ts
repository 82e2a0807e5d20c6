import { globSync } from "node:fs";
import { registerHooks } from "node:module";
import { PACKAGE_FOLDERS } from "../../../scripts/workspace.ts";
import { ROOT } from "../../support/plane/paths.ts";

/** A text replacement applied to a module at load time. The file on disk is not changed. */
export interface SourcePatch {
  /** Suffix of the file's path. */
  readonly file: string;
  /** Text to replace. It must occur exactly once. */
  readonly find: string;
  readonly replace: string;
}

/**
 * Installs a module hook that applies the patches. Loading throws unless `find` occurs exactly
 * once, and so does this function if the file is gone, so a source change cannot
 * silently disable a patch.
 */
export function patchSources(patches: readonly SourcePatch[]): void {
  const sources = globSync(`${PACKAGE_FOLDERS}/src/**/*.ts`, { cwd: ROOT });
  for (const { file } of patches) {
    const { length } = sources.filter((source) => source.endsWith(file));
    if (length !== 1)
      throw new Error(`a patch needs exactly one file ${file}, but ${length} exist`);
  }
  registerHooks({
    load: (url, context, nextLoad) => {
      const result = nextLoad(url, context);
      const mine = patches.filter(({ file }) => url.endsWith(file));
      if (mine.length === 0 || result.source === undefined || result.source === null) return result;
      let source =
        typeof result.source === "string"
          ? result.source
          : new TextDecoder().decode(result.source as Uint8Array);
      for (const { file, find, replace } of mine) {
        const parts = source.split(find);
        if (parts.length !== 2) {
          throw new Error(`"${find}" occurs ${parts.length - 1} times in ${file}, it must once`);
        }
        source = parts.join(replace);
      }
      return { ...result, source };
    },
  });
}
