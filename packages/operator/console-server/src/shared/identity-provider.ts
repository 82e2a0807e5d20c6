import { messageOf, OperatorError, systemCode } from "@ringwall/basics";
import * as oidc from "openid-client";
import { authenticatingFetch } from "./client-authentication.ts";
import { valueAtPath } from "./groups.ts";
import { explainMissingGroups } from "./missing-groups.ts";
import type { PendingSignIn } from "./pending-sign-ins.ts";
import { describeAnswer, ProviderError, quoteValue } from "./provider-error.ts";
import { type Environment, providerFetch } from "./provider-fetch.ts";
import type { OidcSettings } from "./settings.ts";

/** A user as the provider describes them. */
export interface Identity {
  readonly subject: string;
  readonly name: string;
  /** The name by which the provider can choose this account among several of one browser. */
  readonly loginHint: string | undefined;
  /** Undefined if the provider sent no groups claim. */
  readonly groups: readonly string[] | undefined;
  /** Without a groups claim: the likely reason, and what to do. */
  readonly groupsProblem?: string;
}

/** Whether the provider asks for a login: see OpenID Connect Core 1.0, section 3.1.2.1. */
export interface Prompt {
  /** `login` asks even a signed-in user, and `none` fails instead of asking. Default: only if needed. */
  readonly prompt?: "login" | "none";
  readonly login_hint?: string;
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
  static async discover(
    settings: OidcSettings,
    secret: string,
    environment: Environment,
  ): Promise<IdentityProvider> {
    const { issuer, clientId } = settings;
    // The settings allow an http issuer only on loopback.
    const insecure = issuer.protocol === "http:" ? [oidc.allowInsecureRequests] : [];
    const send = providerFetch(environment);
    const options: oidc.DiscoveryRequestOptions = {
      timeout: TIMEOUT_S,
      execute: [...insecure, oidc.enableNonRepudiationChecks],
      [oidc.customFetch]: (url, { body: _none, ...request }) => send(url, request),
    };
    try {
      // The library adds no credentials, because `authenticatingFetch` does.
      const config = await oidc.discovery(issuer, clientId, {}, () => undefined, options);
      const methods = config.serverMetadata().token_endpoint_auth_methods_supported;
      config[oidc.customFetch] = authenticatingFetch(send, clientId, secret, methods);
      return new IdentityProvider(config, settings);
    } catch (error) {
      const message = `OpenID Connect discovery at ${issuer} failed: ${describeFailure(error)}`;
      throw new OperatorError("transport", message, {
        hint: "check --oidc-issuer, HTTPS_PROXY and NO_PROXY; for a private CA, set NODE_EXTRA_CA_CERTS",
      });
    }
  }

  /** Returns where to send the browser. */
  async begin(
    redirectUri: URL,
    search: string,
    prompt: Prompt = {},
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
      ...prompt,
    });
    const isSilent = prompt.prompt === "none";
    return { url, pending: { state, nonce, codeVerifier, search, isSilent } };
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
    const userInfo = needsUserInfo && (await this.#fetchUserInfo(tokens.access_token, idToken.sub));
    const claims: Readonly<Record<string, unknown>> = { ...userInfo, ...idToken };
    const [name = idToken.sub] = stringsIn([claims.email, claims.preferred_username, claims.name]);
    // A claim with the literal name comes before a path, wherever either is.
    const groups = Object.hasOwn(claims, groupsClaim)
      ? claims[groupsClaim]
      : (valueAtPath(idToken, groupsClaim) ?? valueAtPath(userInfo, groupsClaim));
    return {
      subject: idToken.sub,
      name: name.slice(0, MAX_NAME_LENGTH),
      loginHint: stringsIn([claims.preferred_username, claims.email]).find(
        ({ length }) => length <= MAX_NAME_LENGTH,
      ),
      groups: groups === undefined ? undefined : stringsIn(groups),
      ...(groups === undefined && { groupsProblem: explainMissingGroups(groupsClaim, idToken) }),
    };
  }

  async #fetchUserInfo(token: string, subject: string): Promise<oidc.UserInfoResponse> {
    try {
      return await oidc.fetchUserInfo(this.#config, token, subject);
    } catch (error) {
      if (!(error instanceof oidc.WWWAuthenticateChallengeError)) throw error;
      const answer = describeAnswer(error.cause[0]?.parameters ?? {}, [token]);
      throw new ProviderError(`${answer} (UserInfo, HTTP ${error.status})`);
    }
  }
}

/** Describes a failure for the log. Includes the provider's explanation, but no secret or token. */
export function describeFailure(error: unknown): string {
  if (error instanceof oidc.AuthorizationResponseError) return describeAnswer(error, []);
  // The library wraps the errors of a custom `fetch`.
  if (error instanceof Error && error.cause instanceof ProviderError) return error.cause.message;
  const facts = error instanceof Error ? describeCause(error.cause) : undefined;
  return facts === undefined ? messageOf(error) : `${messageOf(error)} (${facts})`;
}

/** Returns the facts that the library keeps in an error's cause, and leaves out of its message. */
function describeCause(cause: unknown): string | undefined {
  if (cause instanceof Response) {
    const header = cause.headers.has("location") ? "location" : "content-type";
    // The query of a redirect may hold a token.
    const value = cause.headers.get(header)?.replace(/[?#].*/, "");
    return `HTTP ${cause.status}${value ? `, ${header} ${quoteValue(value)}` : ""}`;
  }
  const issuer = valueAtPath(cause, "body.issuer");
  if (typeof issuer === "string") return `the provider's issuer is ${quoteValue(issuer)}`;
  return systemCode(cause);
}

function stringsIn(claim: unknown): string[] {
  return [claim].flat().filter((each): each is string => typeof each === "string" && each !== "");
}
