const BLOCK = /-+BEGIN ([A-Z ]+)-+\s+([A-Za-z0-9_.=-]+)\s+-+END \1-+/g;

/** The contents of a NATS `.creds` file. */
export interface CredentialsFile {
  /** The user's JWT. */
  readonly token: string;
  /** The user's private NKey seed. Anyone who has it can sign as this user. */
  readonly seed: string;
}

/** Parses the text of a `.creds` file. Returns undefined if it lacks the JWT or the seed. */
export function parseCredentialsFile(text: string): CredentialsFile | undefined {
  const blocks = new Map([...text.matchAll(BLOCK)].map(([, name, value]) => [name, value]));
  const token = blocks.get("NATS USER JWT");
  const seed = blocks.get("USER NKEY SEED");
  return token === undefined || seed === undefined ? undefined : { token, seed };
}
