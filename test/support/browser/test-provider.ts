import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";
import type { Page } from "playwright-core";

export const CLIENT_ID = "ringwall";
/** Has characters that form encoding and Basic authentication treat specially. */
export const CLIENT_SECRET = "a-secret for+tests:%41/&=~";

/** The groups of each account. `nogroups` has no groups claim at all. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  viewer: ["staff"],
  observer: ["staff", "Network Security"],
  outsider: ["sales", "staff-alumni"],
  paths: ["/staff", "/other/staff"],
};

/** A real OpenID Connect provider on loopback. */
export interface TestProvider extends AsyncDisposable {
  /** On `localhost`, so that a console on 127.0.0.1 is another site, as in production. */
  readonly issuer: string;
  /** Returns the number of requests to the token endpoint so far. */
  tokenRequests(): number;
  /** Changes an account's groups. Undefined restores its usual ones. */
  setGroups(account: string, groups: readonly string[] | undefined): void;
}

/** Options of `startProvider`. */
export interface ProviderOptions {
  /** If true, the groups are only in the ID token. By default they are in UserInfo. */
  readonly groupsInIdToken?: boolean;
  /** How the client must send its secret; default: either way. A public client's is ignored. */
  readonly client?: "basic" | "unencoded-basic" | "post" | "public";
  /** Serves HTTPS on loopback, as the issuer with this host name. */
  readonly tls?: { readonly host: string; readonly cert: string; readonly key: string };
  /** More claims for every account. */
  readonly claims?: Readonly<Record<string, unknown>>;
}

/** Starts a provider whose one client may redirect to these consoles. */
export async function startProvider(
  consoles: readonly string[],
  options: ProviderOptions = {},
): Promise<TestProvider> {
  const { tls, claims = {} } = options;
  const server = tls ? createTlsServer({ cert: tls.cert, key: tls.key }) : createServer();
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const site = tls ? `https://${tls.host}` : "http://localhost";
  const issuer = `${site}:${(server.address() as AddressInfo).port}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const redirect_uris = consoles.map((url) => new URL("/auth/callback", url).href);
  const changedGroups = new Map<string, readonly string[] | undefined>();
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: CLIENT_ID,
        client_secret: CLIENT_SECRET,
        redirect_uris,
        token_endpoint_auth_method: options.client === "public" ? "none" : "client_secret_basic",
      },
    ],
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    cookies: { keys: ["a-cookie-key-for-tests"] },
    pkce: { required: () => true },
    claims: { email: ["email"], profile: ["groups", "hd", ...Object.keys(claims)] },
    // The built-in login pages load a font from the internet.
    features: {
      devInteractions: { enabled: false },
      userinfo: { enabled: !options.groupsInIdToken },
    },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_context, sub) => ({
      accountId: sub,
      claims: () => ({
        sub,
        email: `${sub}@example.com`,
        hd: "example.com",
        groups: changedGroups.get(sub) ?? GROUPS[sub],
        ...claims,
        ...(sub === "overage" && {
          _claim_names: { groups: "src1" },
          _claim_sources: { src1: { endpoint: `${issuer}/groups` } },
        }),
      }),
    }),
  });
  let tokenRequests = 0;
  // The library accepts both secret methods from any client, so this adds other providers' rules.
  provider.use(async (context, next) => {
    if (context.path !== "/token") return next();
    tokenRequests += 1;
    const { client } = options;
    if (client === undefined) return next();
    const { req: request } = context;
    const { authorization = "" } = request.headers;
    const credentials = atob(authorization.slice("Basic ".length));
    const form = new URLSearchParams(await text(request));
    if (client.endsWith("basic") !== (authorization !== "")) {
      const error_description = `wrong method: ${authorization} ${credentials} ${form}`;
      context.status = 401;
      context.body = { error: "invalid_client", error_description };
      return;
    }
    if (client === "public") form.delete("client_secret");
    if (client === "unencoded-basic") {
      // Cancels out the library's decoding.
      request.headers.authorization = `Basic ${btoa(credentials.replaceAll(/[%+]/g, encodeURIComponent))}`;
    }
    Object.assign(request, { body: Object.fromEntries(form) });
    return next();
  });
  const handle = provider.callback();
  server.on("request", (request, response) => {
    if (request.url?.startsWith("/interaction/")) void logIn(provider, request, response);
    else if (request.url === "/favicon.ico") response.writeHead(204).end();
    else void handle(request, response);
  });
  return {
    issuer,
    tokenRequests: () => tokenRequests,
    setGroups: (account, groups) => void changedGroups.set(account, groups),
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

/** Logs in without a browser. Returns the callback URL that the provider redirects to. */
export async function authorize(start: URL, account: string): Promise<URL> {
  const cookies: string[] = [];
  let url = start;
  while (url.origin === start.origin) {
    if (url.pathname.startsWith("/interaction/")) url.searchParams.set("account", account);
    const response = await fetch(url, {
      redirect: "manual",
      headers: { cookie: cookies.join("; ") },
    });
    const [location, body] = [response.headers.get("location"), await response.text()];
    if (location === null) throw new Error(`the provider did not redirect: ${body}`);
    cookies.unshift(...response.headers.getSetCookie().map((each) => each.replace(/;.*/, "")));
    url = new URL(location, url);
  }
  return url;
}

/** Follows the link on one of the console's sign-in pages, and logs in at the provider. */
export async function signIn(page: Page, account: string): Promise<void> {
  const origin = new URL(page.url()).origin;
  await page.locator("main a").click();
  await page.locator("[name=account]").fill(account);
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => url.origin === origin);
}
