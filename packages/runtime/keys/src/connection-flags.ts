import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Context, type ContextFiles, contextFile, readContextFiles } from "./context.ts";
import { DEFAULT_NATS_URL } from "./default-url.ts";
import { KeysError } from "./errors.ts";
import { SERVERS_FILE } from "./known-servers.ts";
import { AUTHORITY_FILE, credentialsFile, keysOf, type Login, readKeyFile } from "./login.ts";
import type { AccountName } from "./roles.ts";

/** The `--nats-*` flags. Each overrides one part of a context; an empty value counts as unset. */
export interface ConnectionFlags {
  readonly natsUrl?: string | undefined;
  readonly natsCreds?: string | undefined;
  readonly natsCa?: string | undefined;
  readonly natsCert?: string | undefined;
  readonly natsKey?: string | undefined;
  readonly natsInboxPrefix?: string | undefined;
}

/** The connection settings that are independent of the credentials. */
export type TransportSettings = Pick<Context, "clientCertificate" | "inboxPrefix">;

/** Returns the files of a keys folder. A folder without a context file uses the default URL. */
export function folderFiles(
  folder: string,
  account: AccountName,
  { natsUrl }: ConnectionFlags,
): ContextFiles {
  const file = contextFile(folder);
  return {
    url: natsUrl || (existsSync(file) ? readContextFiles(file).url : DEFAULT_NATS_URL),
    creds: credentialsFile(folder, account),
    ca: join(folder, AUTHORITY_FILE),
    serversFile: join(folder, SERVERS_FILE),
  };
}

/** Returns the files to use when `--nats-creds` is given without a context or a keys folder. */
export function standaloneFiles(creds: string): ContextFiles {
  return { url: DEFAULT_NATS_URL, creds, ca: join(dirname(creds), AUTHORITY_FILE) };
}

/** Applies the flags to a context's files. Throws KeysError `invalid-folder`. */
export function resolveContext(files: ContextFiles, flags: ConnectionFlags): Context {
  const creds = flags.natsCreds || files.creds;
  const ca = flags.natsCa || files.ca;
  if (!flags.natsCa && existsSync(creds) && !existsSync(ca)) {
    const message = `the CA certificate ${ca} does not exist; name one with --nats-ca`;
    throw new KeysError("invalid-folder", message);
  }
  const { url, serversFile } = files;
  const servers = flags.natsUrl ? { url: flags.natsUrl } : { url, serversFile };
  return { ...servers, keys: keysOf(creds, ca), ...transportSettings(flags) };
}

/** Applies `--nats-ca` to a login that does not come from files. Throws KeysError. */
export function withAuthority(login: Login, { natsCa }: ConnectionFlags): Login {
  return natsCa ? { ...login, authority: readKeyFile(natsCa) } : login;
}

/** Returns the client certificate and inbox prefix. Throws KeysError `invalid-folder`. */
export function transportSettings(flags: ConnectionFlags): TransportSettings {
  const { natsCert: certFile, natsKey: keyFile, natsInboxPrefix: inboxPrefix } = flags;
  if (Boolean(certFile) !== Boolean(keyFile)) {
    throw new KeysError("invalid-folder", "--nats-cert and --nats-key must be given together");
  }
  return {
    ...(certFile && keyFile ? { clientCertificate: { certFile, keyFile } } : {}),
    ...(inboxPrefix ? { inboxPrefix } : {}),
  };
}
