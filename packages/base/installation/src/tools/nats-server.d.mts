/** A nats-server that is new enough. */
export interface NatsBinary {
  /** Absolute path. */
  readonly path: string;
  /** `MAJOR.MINOR.PATCH`. */
  readonly version: string;
}

/** The pinned release. */
export const NATS_SERVER_VERSION: string;

/** See nats-server.mjs. */
export function provideNatsServerIn(
  directory: string,
  environment: Readonly<Record<string, string | undefined>>,
  say: (text: string) => void,
): Promise<NatsBinary>;

/** See nats-server.mjs. */
export const providePinnedNatsServerIn: typeof provideNatsServerIn;
