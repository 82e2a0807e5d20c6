/** Sign-in at a provider whose name only a proxy can reach. */
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { freePort } from "@ringwall/testkit";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { IdentityProvider } from "../../../packages/operator/console-server/src/shared/identity-provider.ts";
import {
  createAuthority,
  createServerCertificate,
} from "../../../packages/runtime/keys/src/certificate.ts";
import {
  authorize,
  CLIENT_ID,
  CLIENT_SECRET,
  startProvider,
} from "../../support/browser/test-provider.ts";
import { ConnectProxy } from "../../support/connect-proxy.ts";

const CALLBACK = new URL("https://127.0.0.1/auth/callback");
const VALIDITY = { nowMs: Date.now(), days: 1 };
const AUTHORITY = createAuthority("test", VALIDITY);
const PAIR = createServerCertificate(AUTHORITY, ["id.test", "127.0.0.1"], VALIDITY);
const TLS = { host: "id.test", cert: PAIR.certificate, key: PAIR.key };
const USUAL_AUTHORITIES = getCACertificates();
const realFetch = fetch;

beforeEach(() => {
  setDefaultCACertificates([AUTHORITY.certificate]);
  // No test looks a name up.
  vi.stubGlobal("fetch", (url: string | URL, init: RequestInit) =>
    new URL(url).hostname === "127.0.0.1"
      ? realFetch(url, init)
      : Promise.reject(new TypeError("no direct route")),
  );
});

afterEach(() => {
  setDefaultCACertificates(USUAL_AUTHORITIES);
  vi.unstubAllGlobals();
});

function discover(issuer: string, environment: Record<string, string>): Promise<IdentityProvider> {
  const scopes = ["openid", "profile"];
  const settings = { issuer: new URL(issuer), clientId: CLIENT_ID, scopes, groupsClaim: "groups" };
  return IdentityProvider.discover(settings, CLIENT_SECRET, environment);
}

it("discovery, the token, the keys and UserInfo all go through HTTPS_PROXY", async () => {
  await using server = await startProvider([CALLBACK.origin], { tls: TLS });
  using proxy = new ConnectProxy();
  const HTTPS_PROXY = `http://me:p%40ss@${await proxy.listen()}`;
  const provider = await discover(server.issuer, { HTTPS_PROXY });
  const { url, pending } = await provider.begin(CALLBACK, "");
  url.hostname = "127.0.0.1";
  const identity = await provider.finish(await authorize(url, "viewer"), pending);
  expect(identity.groups).toEqual(["staff"]);
  expect(proxy.requests).toEqual(Array(4).fill(`id.test Basic ${btoa("me:p@ss")}`));
});

it("a provider in NO_PROXY is called directly, and HTTP_PROXY is not for HTTPS", async () => {
  using proxy = new ConnectProxy();
  const address = await proxy.listen();
  for (const environment of [{ HTTPS_PROXY: address, no_proxy: ".test" }, { HTTP_PROXY: address }])
    await expect(discover("https://id.test", environment)).rejects.toThrow("no direct route");
  expect(proxy.requests).toEqual([]);
});

it("the provider's certificate is verified behind a proxy", async () => {
  await using server = await startProvider([CALLBACK.origin], {
    tls: { ...TLS, host: "other.test" },
  });
  using proxy = new ConnectProxy();
  const environment = { HTTPS_PROXY: await proxy.listen() };
  await expect(discover(server.issuer, environment)).rejects.toThrow(
    "ERR_TLS_CERT_ALTNAME_INVALID",
  );
  setDefaultCACertificates(USUAL_AUTHORITIES);
  await expect(discover(server.issuer.replace("other", "id"), environment)).rejects.toThrow(
    /UNABLE_TO_VERIFY|SELF_SIGNED/,
  );
});

it("a failure names the proxy, but not its password", async () => {
  using proxy = new ConnectProxy();
  const [address, closed] = [await proxy.listen(), await freePort()];
  const issuer = `https://id.test:${closed}`;
  const unreachable = `cannot reach id.test:${closed} through the proxy`;
  for (const [HTTPS_PROXY, reason] of [
    [`http://me:secret@${address}`, `${unreachable} ${address} (HTTP 502)`],
    [`http://me:secret@127.0.0.1:${closed}`, `${unreachable} 127.0.0.1:${closed} (ECONNREFUSED)`],
    [`socks5://me:secret@${address}`, "HTTPS_PROXY must be an http or https URL"],
  ] as const) {
    await expect(discover(issuer, { HTTPS_PROXY })).rejects.toMatchObject({
      message: `OpenID Connect discovery at ${issuer}/ failed: ${reason}`,
    });
  }
});
