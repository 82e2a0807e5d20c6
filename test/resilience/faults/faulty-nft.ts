import { chmod, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** A wrapper script that runs the real nft until it is told to fail. */
export class FaultyNft {
  readonly path: string;
  readonly #words: string;
  readonly #refused: string;

  private constructor(directory: string) {
    this.path = join(directory, "nft");
    this.#words = join(directory, "nft.words");
    this.#refused = join(directory, "nft.refused");
  }

  /**
   * Creates the wrapper in `directory`. It rejects interactive mode, so that every script passes
   * through it.
   */
  static async make(directory: string): Promise<FaultyNft> {
    const nft = new FaultyNft(directory);
    const lines = [
      "#!/bin/sh",
      `PATH='${process.env.PATH}'`,
      'case " $* " in *" -i "*) exit 1 ;; esac',
      `[ ! -e ${nft.#words} ] || { cat ${nft.#words} >&2; exit 1; }`,
      `[ -e ${nft.#refused} ] || exec nft "$@"`,
      "script=$(cat)",
      `case "$script" in *"$(cat ${nft.#refused})"*) echo "Error: refused" >&2; exit 1 ;; esac`,
      `printf '%s\\n' "$script" | nft "$@"`,
      "",
    ];
    await writeFile(nft.path, lines.join("\n"));
    await chmod(nft.path, 0o755);
    return nft;
  }

  /** Makes every call fail with `words` as its error output. */
  async fail(words: string): Promise<void> {
    await writeFile(this.#words, `${words}\n`);
  }

  /** Makes calls fail only if their script contains `text`. */
  async refuse(text: string): Promise<void> {
    await writeFile(this.#refused, text);
  }

  /** Makes the binary disappear, as during a package upgrade. */
  async vanish(): Promise<void> {
    await rename(this.path, `${this.path}.away`);
  }

  /** Ends all faults. */
  async fix(): Promise<void> {
    await rm(this.#words, { force: true });
    await rm(this.#refused, { force: true });
    await rename(`${this.path}.away`, this.path).catch(() => undefined);
  }
}
