import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import type { ConsoleRole } from "@ringwall/console-server";
import {
  CONSOLE_PORT,
  parseListenAddress,
  readCertificate,
  readClientSecret,
  readSharedSettings,
  SHARED_OPTION_NAMES,
  type SharedOptions,
  variableOf,
} from "@ringwall/console-server";
import { findProgram } from "@ringwall/installation";
import { createPerson, type Root, recordPerson, writeLogin } from "@ringwall/keys";
import { type Address, hostPort } from "@ringwall/text-formats";
import { type ServiceProgram, serviceProgram } from "./service-access.ts";
import { CONSOLE_FOLDER, CONSOLE_KEYS } from "./units.ts";

/** A shared console, as `ringwall server init` sets it up. */
export interface ConsoleSetup {
  readonly url: URL;
  readonly listen: Address;
  /** The role of the console's own keys: the highest that one of its users can have. */
  readonly role: ConsoleRole;
  /** Paths in these variables are relative to the server's folder. */
  readonly variables: Readonly<Record<string, string>>;
  /** The client secret and the certificate, by relative path. */
  readonly secrets: Readonly<Record<string, string | Buffer>>;
  /** Undefined without systemd. */
  readonly program: ServiceProgram | undefined;
}

const FILES = {
  oidcClientSecretFile: `${CONSOLE_FOLDER}/client-secret`,
  tlsCert: `${CONSOLE_FOLDER}/tls.pem`,
  tlsKey: `${CONSOLE_FOLDER}/tls.key`,
};
const KEY_LIFETIME_MS = 3650 * 86_400_000;
const FIRST_UNPRIVILEGED_PORT = 1024;

/**
 * Validates the console's options and reads its secrets. Returns undefined if no such option is set.
 * Throws OperatorError `usage`.
 */
export async function readConsoleSetup(
  options: SharedOptions & { readonly systemd: boolean },
  environment: Readonly<Record<string, string | undefined>>,
): Promise<ConsoleSetup | undefined> {
  if (!SHARED_OPTION_NAMES.some((name) => options[name])) return undefined;
  // Plain HTTP must reach only the proxy, so it stays on loopback unless --listen says otherwise.
  const usualHost = options.tlsCert ? "0.0.0.0" : "127.0.0.1";
  const listen = parseListenAddress(options.listen || usualHost, CONSOLE_PORT);
  const settings = readSharedSettings(options, listen);
  if (settings?.publicUrl === undefined) {
    throw new OperatorError("usage", "a shared console needs --public-url and --oidc-issuer");
  }
  if (listen.port < FIRST_UNPRIVILEGED_PORT) {
    throw new OperatorError(
      "usage",
      "the console is unprivileged: --listen needs a port above 1023",
    );
  }
  const secret = await readClientSecret(options, environment);
  const pair = settings.certificate && (await readCertificate(settings.certificate));
  const stored: SharedOptions = {
    ...options,
    ...(pair && FILES),
    oidcClientSecretFile: FILES.oidcClientSecretFile,
    listen: hostPort(listen.host, listen.port),
  };
  const variables = SHARED_OPTION_NAMES.flatMap((name) =>
    stored[name] ? [[variableOf(name), stored[name]]] : [],
  );
  return {
    url: settings.publicUrl,
    listen,
    role: settings.groups.observer.length > 0 ? "observer" : "viewer",
    variables: { RINGWALL_CONTEXT: CONSOLE_KEYS, ...Object.fromEntries(variables) },
    secrets: {
      [FILES.oidcClientSecretFile]: `${secret}\n`,
      ...(pair && { [FILES.tlsCert]: pair.cert, [FILES.tlsKey]: pair.key }),
    },
    program: options.systemd
      ? serviceProgram(process.execPath, findProgram("ringwall"))
      : undefined,
  };
}

/** The installation that issues the console's keys. */
interface Issuer {
  /** The keys directory, which lists every issued key so that it can be revoked. */
  readonly keys: string;
  readonly root: Root;
  readonly prefix: string;
  readonly url: string;
}

/** Writes the console's keys, client secret and certificate into a server's folder. */
export async function writeConsoleSecrets(
  folder: string,
  { role, secrets }: ConsoleSetup,
  { keys, root, prefix, url }: Issuer,
): Promise<void> {
  const nowMs = Date.now();
  const endsMs = nowMs + KEY_LIFETIME_MS;
  const user = createPerson(root, prefix, { name: "console", role, nowMs, endsMs });
  await recordPerson(keys, { role, token: user.token });
  const login = { ...user, authority: root.authority.certificate };
  await writeLogin(join(folder, CONSOLE_KEYS), "control", login, url);
  await mkdir(join(folder, CONSOLE_FOLDER), { mode: 0o700 });
  for (const [path, content] of Object.entries(secrets)) {
    await writeFile(join(folder, path), content, { flag: "wx", mode: 0o600 });
  }
}
