import { describe, expect, it } from "vitest";
import { readClientSecret, SECRET_VARIABLE, type SharedOptions } from "./options.ts";
import { parseListenAddress, readSharedSettings } from "./settings.ts";

const SIGN_IN = { oidcIssuer: "https://id.example.com", oidcClientId: "rw", viewerGroups: "a" };
const PUBLIC = { ...SIGN_IN, listen: "0.0.0.0", publicUrl: "https://console.example.com" };
const PROXY = { ...PUBLIC, tlsTermination: "proxy" };
const CERTIFICATE = { tlsCert: "tls.pem", tlsKey: "tls.key" };

function read(options: SharedOptions) {
  return readSharedSettings(options, parseListenAddress(options.listen ?? "127.0.0.1", 4280));
}

describe("the shared console's settings", () => {
  it.each(["127.0.0.1", "localhost:0", "[::1]:80"])("need no sign-in on %s", (listen) => {
    expect(read({ listen })).toBeUndefined();
  });

  it.each<[string, SharedOptions]>([
    ["listening on 0.0.0.0 needs sign-in", { listen: "0.0.0.0" }],
    ["listening on :: needs sign-in", { listen: "[::]:1", ...CERTIFICATE }],
    ["listening on 127.0.0.1.example.com needs sign-in", { listen: "127.0.0.1.example.com" }],
    ["--tls-termination needs sign-in", { tlsTermination: "proxy" }],
    ["listening on 0.0.0.0 needs TLS", PUBLIC],
    ["an https --public-url needs TLS", { ...PUBLIC, listen: "127.0.0.1" }],
    ["must begin with https://", { ...PROXY, publicUrl: "http://localhost" }],
    ["--public-url must be an https URL", { ...PROXY, publicUrl: "http://console.example.com" }],
    ["--public-url cannot have a path", { ...PROXY, publicUrl: "https://example.com/console" }],
    ["--public-url is required", { ...PROXY, publicUrl: "" }],
    ["--oidc-issuer must be an https URL", { ...PROXY, oidcIssuer: "http://id.example.com" }],
    ["cannot have a user name", { ...PROXY, oidcIssuer: "https://a:b@id.example.com" }],
    ['not "false"', { ...PUBLIC, tlsTermination: "false" }],
    ["must be given together", { ...PUBLIC, tlsCert: "tls.pem" }],
    ["takes no --tls-cert", { ...PROXY, ...CERTIFICATE }],
    ["needs --oidc-client-id", { ...PROXY, oidcClientId: "" }],
    ["no group may sign in", { ...PROXY, viewerGroups: " , " }],
    ["not a JSON array of strings", { ...PROXY, viewerGroups: "[1]" }],
    ["at most 7d", { ...PROXY, sessionLifetime: "8d" }],
    ['"4280" is not an address', { listen: "4280" }],
    ["is not an address", { listen: "localhost:65536" }],
  ])("are refused: %s", (message, options) => {
    expect(() => read(options)).toThrow(message);
  });

  it("allow any address with sign-in and a certificate or a proxy", () => {
    expect(read({ ...PUBLIC, ...CERTIFICATE })?.certificate).toEqual({
      cert: "tls.pem",
      key: "tls.key",
    });
    expect(read({ ...PROXY, observerGroups: '["cn=a,ou=b"]', oidcScopes: "groups" })).toMatchObject(
      {
        groups: { viewer: ["a"], observer: ["cn=a,ou=b"] },
        oidc: { scopes: ["openid", "groups"], groupsClaim: "groups" },
        sessionLifetimeMs: 15 * 60_000,
      },
    );
  });

  it("take the client secret from a variable, and never echo one given as the path", async () => {
    expect(await readClientSecret({}, { [SECRET_VARIABLE]: "s3cret\n" })).toBe("s3cret");
    await expect(readClientSecret({}, {})).rejects.toThrow("missing or empty");
    await expect(readClientSecret({ oidcClientSecretFile: "s3cret" }, {})).rejects.toThrow(
      /^cannot read the file of --oidc-client-secret-file \(ENOENT\)$/,
    );
  });
});
