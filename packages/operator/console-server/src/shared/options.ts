import { readFile } from "node:fs/promises";
import { OperatorError, systemCode } from "@ringwall/basics";

/** The variable that holds the client secret. No flag does, because others can read arguments. */
export const SECRET_VARIABLE = "RINGWALL_CONSOLE_OIDC_CLIENT_SECRET";

/** The value and the help text of each flag. */
export const SHARED_FLAGS = {
  listen: ["address", "HOST:PORT to listen on; beyond loopback, needs sign-in and TLS"],
  publicUrl: ["url", "the console's address in browsers: https://console.example.com"],
  tlsCert: ["file", "the console's certificate chain, as PEM"],
  tlsKey: ["file", "private key of --tls-cert"],
  tlsTermination: ["where", "console (default), or proxy if a proxy in front serves HTTPS"],
  oidcIssuer: ["url", "issuer URL of your OpenID Connect provider"],
  oidcClientId: ["id", "the console's client id at the provider"],
  oidcClientSecretFile: ["file", "file that holds the client secret"],
  oidcScopes: ["a,b", "scopes to request besides openid (default: profile,email)"],
  oidcGroupsClaim: ["name", "claim or dotted path that lists a user's groups (default: groups)"],
  viewerGroups: ["a,b", "groups that see everything except flows"],
  observerGroups: ["a,b", "groups that also see flows"],
  sessionLifetime: ["time", "time until a user's groups are checked again (default: 15m)"],
} as const;

/** The name of a shared console's option. */
export type SharedOptionName = keyof typeof SHARED_FLAGS;

/** The options of a shared console, as typed. */
export type SharedOptions = { readonly [Name in SharedOptionName]?: string | undefined };

// The cast is safe: `Object.keys` only loses the type of the keys.
export const SHARED_OPTION_NAMES = Object.keys(SHARED_FLAGS) as readonly SharedOptionName[];

/** Returns an option's flag, such as `--public-url`. */
export function flagOf(name: SharedOptionName): string {
  return `--${name.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`;
}

/** Returns an option's variable, such as RINGWALL_CONSOLE_PUBLIC_URL. */
export function variableOf(name: SharedOptionName): string {
  return `RINGWALL_CONSOLE_${name.replaceAll(/[A-Z]/g, "_$&").toUpperCase()}`;
}

/** Reads the client secret from its file, or else its variable. Throws OperatorError `usage`. */
export async function readClientSecret(
  { oidcClientSecretFile: file }: SharedOptions,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<string> {
  const text = file
    ? await readFile(file, "utf8").catch((error: unknown) => {
        // The path is left out, because it may be the secret itself, given by mistake.
        const message = `cannot read the file of --oidc-client-secret-file (${systemCode(error)})`;
        throw new OperatorError("usage", message);
      })
    : environment[SECRET_VARIABLE];
  const secret = text?.trim() ?? "";
  if (secret !== "") return secret;
  throw new OperatorError("usage", "the OpenID Connect client secret is missing or empty", {
    hint: `use --oidc-client-secret-file or ${SECRET_VARIABLE}`,
  });
}
