import { type LiveConfiguration, type Operator, readLiveTree, TreeReader } from "@ringwall/client";

/** Time slice for parsing documents. The worker yields between slices to serve other queries. */
const SLICE_MS = 30;

/** Reads the live configuration, which stays the same object until a file changes. */
export class ConfigurationReader {
  readonly #reader = new TreeReader();

  async read(operator: Operator): Promise<Omit<LiveConfiguration, "configuration">> {
    const tree = await readLiveTree(operator);
    let beganMs = performance.now();
    const pause = async (): Promise<void> => {
      if (performance.now() - beganMs < SLICE_MS) return;
      await new Promise((resolve) => setTimeout(resolve));
      beganMs = performance.now();
    };
    const { configuration, findings } = await this.#reader.read(operator, tree.files, { pause });
    return { tree, authored: configuration, findings };
  }
}
