import { describe, expect, it } from "vitest";
import {
  describeFailure,
  IdentityProvider,
} from "../../../packages/operator/console-server/src/shared/identity-provider.ts";
import { explainMissingGroups } from "../../../packages/operator/console-server/src/shared/missing-groups.ts";
import {
  authorize,
  CLIENT_ID,
  CLIENT_SECRET,
  type ProviderOptions,
  startProvider,
} from "../../support/browser/test-provider.ts";

const CALLBACK = new URL("https://127.0.0.1/auth/callback");

async function start(options: ProviderOptions, secret = CLIENT_SECRET, groupsClaim = "groups") {
  const server = await startProvider([CALLBACK.origin], options);
  const scopes = ["openid", "profile", "email"];
  const settings = { issuer: new URL(server.issuer), clientId: CLIENT_ID, scopes, groupsClaim };
  const provider = await IdentityProvider.discover(settings, secret, {});
  /** Returns the identity, or the failure as it is logged. `changes` edits the callback's query. */
  const signIn = async (account = "viewer", changes: Record<string, string> = {}) => {
    const { url, pending } = await provider.begin(CALLBACK, "");
    const callback = await authorize(url, account);
    for (const [name, value] of Object.entries(changes)) callback.searchParams.set(name, value);
    return provider.finish(callback, pending).catch(describeFailure);
  };
  return { ...server, signIn };
}

describe("sign-in at a provider that advertises both secret methods", () => {
  it.each(["basic", "unencoded-basic", "post", "public"] as const)(
    "works for a %s client, and later needs one request",
    async (client) => {
      await using provider = await start({ client });
      const user = { groups: ["staff"] };
      expect(await Promise.all([provider.signIn(), provider.signIn()])).toMatchObject([user, user]);
      const before = provider.tokenRequests();
      expect(await provider.signIn()).toMatchObject(user);
      expect(provider.tokenRequests()).toBe(before + 1);
    },
  );

  it("follows a change of the client's method without a restart", async () => {
    const options = { client: "basic" };
    await using provider = await start(options);
    expect(await provider.signIn()).toMatchObject({ subject: "viewer" });
    options.client = "post";
    expect(await provider.signIn()).toMatchObject({ subject: "viewer" });
  });

  it("does not send a refused code again", async () => {
    await using provider = await start({});
    expect(await provider.signIn("viewer", { code: "wrong" })).toContain(
      "grant request is invalid",
    );
    expect(provider.tokenRequests()).toBe(1);
  });

  it.each(["basic", "post"] as const)(
    "logs each explanation for a %s client's wrong secret, without the credentials it quotes",
    async (client) => {
      await using provider = await start({ client }, 'hunter2 +"/-');
      const logged = await provider.signIn("viewer", { code: "private/code" });
      expect(logged).toContain("wrong method");
      expect(logged).toContain("client authentication failed");
      expect(logged).not.toMatch(/hunter2|private|Basic \w|code_verifier=\w/);
    },
  );

  it("logs why the provider refused a user, on one line of bounded length", async () => {
    await using provider = await start({});
    const error_description = `not assigned\r\nto this application ${"x".repeat(5_000)}`;
    const logged = await provider.signIn("viewer", { error: "access_denied", error_description });
    expect(logged).toMatch(/^the provider answered "access_denied": not assigned to .{1,500}$/);
  });
});

describe("a missing groups claim", () => {
  it("is explained for a user in too many groups", async () => {
    await using provider = await start({ groupsInIdToken: true });
    expect(await provider.signIn("overage")).toMatchObject({
      groups: undefined,
      groupsProblem: expect.stringMatching(/200 groups.*--oidc-groups-claim roles/),
    });
  });

  it("is explained for Google, whose domain claim can replace it", async () => {
    const explanation = explainMissingGroups("groups", { iss: "https://accounts.google.com" });
    expect(explanation).toMatch(/Google sends no groups.*--oidc-groups-claim hd/);
    await using provider = await start({}, CLIENT_SECRET, "hd");
    expect(await provider.signIn("nogroups")).toMatchObject({ groups: ["example.com"] });
  });
});

describe("a dotted groups claim", () => {
  const claims = {
    realm_access: { roles: ["engineering"] },
    resource_access: { "console.example.com": { roles: ["security"] } },
  };

  it.each([
    ["realm_access.roles", true, ["engineering"]],
    ["realm_access.roles", false, ["engineering"]],
    ["resource_access.console.example.com.roles", true, ["security"]],
    ["realm_access", true, []],
    ["realm_access.constructor.name", true, undefined],
  ])("%s is read as a path (in the ID token: %s)", async (claim, groupsInIdToken, groups) => {
    await using provider = await start({ claims, groupsInIdToken }, CLIENT_SECRET, claim);
    expect(await provider.signIn()).toMatchObject({ groups });
  });

  it("is no path if a claim has that name", async () => {
    const options = { claims: { ...claims, "realm_access.roles": ["sales"] } };
    await using provider = await start(options, CLIENT_SECRET, "realm_access.roles");
    expect(await provider.signIn()).toMatchObject({ groups: ["sales"] });
  });

  it("gets advice for Keycloak if it is missing", async () => {
    await using provider = await start({}, CLIENT_SECRET, "realm_access.roles");
    const groupsProblem = expect.stringMatching(/Keycloak.*Add to ID token/);
    expect(await provider.signIn()).toMatchObject({ groups: undefined, groupsProblem });
  });
});

describe("a failed discovery", () => {
  const discover = (issuer: string) => {
    const settings = { issuer: new URL(issuer), clientId: CLIENT_ID, scopes: [], groupsClaim: "" };
    return IdentityProvider.discover(settings, CLIENT_SECRET, {});
  };

  it("gives the status for a wrong path", async () => {
    await using provider = await startProvider([CALLBACK.origin]);
    await expect(discover(`${provider.issuer}/realms/wrong`)).rejects.toThrow("(HTTP 404");
  });

  it("gives the provider's issuer for a wrong host", async () => {
    await using provider = await startProvider([CALLBACK.origin]);
    await expect(discover(provider.issuer.replace("localhost", "127.0.0.1"))).rejects.toThrow(
      `(the provider's issuer is "${provider.issuer}")`,
    );
  });
});
