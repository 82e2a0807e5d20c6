import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import Provider from "oidc-provider";
import type { Page } from "playwright-core";

export const CLIENT_ID = "ringwall";
export const CLIENT_SECRET = "a-client-secret-for-tests";

/** The groups of each account. `nogroups` has no groups claim at all. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  viewer: ["staff"],
  observer: ["staff", "Network Security"],
  outsider: ["sales", "staff-alumni"],
};

/** A real OpenID Connect provider on loopback. */
export interface TestProvider extends AsyncDisposable {
  /** On `localhost`, so that a console on 127.0.0.1 is another site, as in production. */
  readonly issuer: string;
}

/**
 * Starts a provider whose one client may redirect to these consoles. The groups are in UserInfo, or
 * with `groupsInIdToken` only in the ID token.
 */
export async function startProvider(
  consoles: readonly string[],
  groupsInIdToken = false,
): Promise<TestProvider> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const issuer = `http://localhost:${(server.address() as AddressInfo).port}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const redirect_uris = consoles.map((url) => new URL("/auth/callback", url).href);
  const provider = new Provider(issuer, {
    clients: [{ client_id: CLIENT_ID, client_secret: CLIENT_SECRET, redirect_uris }],
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    cookies: { keys: ["a-cookie-key-for-tests"] },
    pkce: { required: () => true },
    claims: { email: ["email"], profile: ["groups"] },
    // The built-in login pages load a font from the internet.
    features: { devInteractions: { enabled: false }, userinfo: { enabled: !groupsInIdToken } },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_context, sub) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, groups: GROUPS[sub] }),
    }),
  });
  const handle = provider.callback();
  server.on("request", (request, response) => {
    if (request.url?.startsWith("/interaction/")) void logIn(provider, request, response);
    else if (request.url === "/favicon.ico") response.writeHead(204).end();
    else void handle(request, response);
  });
  return {
    issuer,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      await once(server, "close");
    },
  };
}

async function logIn(provider: Provider, request: IncomingMessage, response: ServerResponse) {
  const accountId = new URL(request.url ?? "", provider.issuer).searchParams.get("account");
  if (accountId === null) {
    response.writeHead(200, { "Content-Type": "text/html" });
    response.end('<form><input name="account"></form>');
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: CLIENT_ID });
  grant.addOIDCScope("openid profile email");
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
}

/** Follows the link on one of the console's sign-in pages, and logs in at the provider. */
export async function signIn(page: Page, account: string): Promise<void> {
  const origin = new URL(page.url()).origin;
  await page.locator("main a").click();
  await page.locator("[name=account]").fill(account);
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => url.origin === origin);
}
