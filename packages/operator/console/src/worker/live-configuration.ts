import { type LiveConfiguration, type Operator, readLiveTree, TreeReader } from "@ringwall/client";

/** Reads the live configuration, which stays the same object until a file changes. */
export class ConfigurationReader {
  readonly #reader = new TreeReader();

  async read(operator: Operator): Promise<LiveConfiguration> {
    const tree = await readLiveTree(operator);
    return { tree, ...(await this.#reader.read(operator, tree.files)) };
  }
}
