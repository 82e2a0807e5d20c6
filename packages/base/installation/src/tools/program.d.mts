/** Downloads a program into a scratch folder, and returns its path. */
export interface Source {
  (scratch: string): Promise<string>;
  readonly label: string;
}

/** Returns the path of a program whose version `suits` accepts: from `places`, `target` or `sources`. */
export function provide(
  options: {
    readonly wanted: string;
    readonly suits: (version: readonly number[]) => boolean;
    readonly places: Iterable<string>;
    readonly target: string;
    readonly sources: readonly Source[];
    readonly byHand: string;
  },
  say: (text: string) => void,
): Promise<string>;

/** Returns a source for an upstream Linux release, verified by a SHA-256 per architecture. */
export function release(options: {
  readonly version: string;
  readonly url: string;
  readonly sha256: Readonly<Record<string, string>>;
  readonly program: string;
}): Source;

/** Runs a package manager. Throws with the last line of its stderr. */
export function run(command: string, args: readonly string[], cwd?: string): void;
