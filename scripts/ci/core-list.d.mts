/** What the core runs of one suite. */
export interface CoreSuite {
  /** Appended to the suite's command. */
  readonly arguments: string;
  /** The titles of the tests to run, by file. Empty if the command chooses its own tests. */
  readonly files: ReadonlyMap<string, readonly string[]>;
}

export function parseCoreList(text: string): Map<string, CoreSuite>;
