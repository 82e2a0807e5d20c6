/** A nats-server that is new enough. */
export interface NatsBinary {
  /** Absolute path. */
  readonly path: string;
  /** For example `2.14.6`. */
  readonly version: string;
}

/** See nats-server.mjs. */
export function provideNatsServerIn(
  directory: string,
  environment: Readonly<Record<string, string | undefined>>,
  say: (text: string) => void,
): Promise<NatsBinary>;
