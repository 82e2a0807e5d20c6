import { messageOf, OperatorError } from "@ringwall/client";
import { systemCode } from "@ringwall/installation";
import * as oidc from "openid-client";
import type { PendingSignIn } from "./pending-sign-ins.ts";
import type { OidcSettings } from "./settings.ts";

/** A user as the provider describes them. */
export interface Identity {
  readonly subject: string;
  readonly name: string;
  /** Undefined if the provider sent no groups claim. */
  readonly groups: readonly string[] | undefined;
}

const TIMEOUT_S = 15;
const MAX_NAME_LENGTH = 128;

/** An OpenID Connect provider, used with the authorization code flow and PKCE. */
export class IdentityProvider {
  readonly #config: oidc.Configuration;
  readonly #settings: OidcSettings;

  private constructor(config: oidc.Configuration, settings: OidcSettings) {
    this.#config = config;
    this.#settings = settings;
  }

  /** Reads the provider's metadata. Throws OperatorError `transport`. */
  static async discover(settings: OidcSettings, secret: string): Promise<IdentityProvider> {
    const { issuer, clientId } = settings;
    // The settings allow an http issuer only on loopback.
    const insecure = issuer.protocol === "http:" ? [oidc.allowInsecureRequests] : [];
    const options = { timeout: TIMEOUT_S, execute: [...insecure, oidc.enableNonRepudiationChecks] };
    try {
      const config = await oidc.discovery(issuer, clientId, {}, clientAuth(secret), options);
      return new IdentityProvider(config, settings);
    } catch (error) {
      const message = `OpenID Connect discovery at ${issuer} failed: ${describeFailure(error)}`;
      throw new OperatorError("transport", message, {
        hint: "check --oidc-issuer; for a private CA, set NODE_EXTRA_CA_CERTS",
      });
    }
  }

  /** Returns where to send the browser. `forceLogin` asks even a signed-in user for an account. */
  async begin(
    redirectUri: URL,
    search: string,
    forceLogin: boolean,
  ): Promise<{ readonly url: URL; readonly pending: PendingSignIn }> {
    const [state, nonce] = [oidc.randomState(), oidc.randomNonce()];
    const codeVerifier = oidc.randomPKCECodeVerifier();
    const url = oidc.buildAuthorizationUrl(this.#config, {
      redirect_uri: redirectUri.href,
      scope: this.#settings.scopes.join(" "),
      state,
      nonce,
      code_challenge: await oidc.calculatePKCECodeChallenge(codeVerifier),
      code_challenge_method: "S256",
      ...(forceLogin && { prompt: "login" }),
    });
    return { url, pending: { state, nonce, codeVerifier, search } };
  }

  /** Exchanges the code in `callback` and validates the ID token. Keeps no token. */
  async finish(callback: URL, pending: PendingSignIn): Promise<Identity> {
    const tokens = await oidc.authorizationCodeGrant(this.#config, callback, {
      pkceCodeVerifier: pending.codeVerifier,
      expectedState: pending.state,
      expectedNonce: pending.nonce,
    });
    const idToken = tokens.claims();
    if (idToken === undefined) throw new Error("the provider sent no ID token");
    const { groupsClaim } = this.#settings;
    // Some providers put only the subject in the ID token, and the other claims in UserInfo.
    const needsUserInfo =
      idToken[groupsClaim] === undefined &&
      this.#config.serverMetadata().userinfo_endpoint !== undefined;
    const claims: Readonly<Record<string, unknown>> = {
      ...(needsUserInfo &&
        (await oidc.fetchUserInfo(this.#config, tokens.access_token, idToken.sub))),
      ...idToken,
    };
    const [name = idToken.sub] = stringsIn([claims.email, claims.preferred_username, claims.name]);
    const groups = claims[groupsClaim];
    return {
      subject: idToken.sub,
      name: name.slice(0, MAX_NAME_LENGTH),
      groups: groups === undefined ? undefined : stringsIn(groups),
    };
  }
}

/** Describes a failure for the log. Leaves out response bodies, which can hold tokens. */
export function describeFailure(error: unknown): string {
  if (error instanceof oidc.ResponseBodyError || error instanceof oidc.AuthorizationResponseError) {
    return `the provider answered "${error.error.slice(0, 64)}"`;
  }
  if (error instanceof oidc.WWWAuthenticateChallengeError) {
    return `the provider refused the console's credentials with status ${error.status}`;
  }
  const code = error instanceof Error ? systemCode(error.cause) : undefined;
  return code === undefined ? messageOf(error) : `${messageOf(error)} (${code})`;
}

/** Prefers `client_secret_post`, because providers disagree on how Basic credentials are encoded. */
function clientAuth(secret: string): oidc.ClientAuth {
  return (server, ...request) => {
    const hasPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post");
    return (hasPost ? oidc.ClientSecretPost : oidc.ClientSecretBasic)(secret)(server, ...request);
  };
}

function stringsIn(claim: unknown): string[] {
  return [claim].flat().filter((each): each is string => typeof each === "string" && each !== "");
}
