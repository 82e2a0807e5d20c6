import type { CustomFetch } from "openid-client";
import { describeAnswer, type ErrorAnswer, ProviderError } from "./provider-error.ts";
import type { ProviderFetch } from "./provider-fetch.ts";

/** One way to send the client's credentials to the token endpoint. */
interface Method {
  readonly name: string;
  readonly fields?: Readonly<Record<string, string>>;
  /** The credentials of a Basic header, in base64. */
  readonly basic?: string;
}

/**
 * Returns a `fetch` that adds the client's credentials to token requests, and throws ProviderError
 * if the provider refuses one.
 *
 * Discovery lists the provider's methods, but not the one that this client is registered for. The
 * methods are therefore tried in turn, starting with the last one that was accepted.
 */
export function authenticatingFetch(
  send: ProviderFetch,
  clientId: string,
  secret: string,
  advertised: readonly string[] | undefined,
): CustomFetch {
  let methods = methodsOf(clientId, secret, advertised);
  const credentials = [secret, ...methods.flatMap(({ basic }) => basic ?? [])];
  return async (url, { body, ...options }) => {
    // The console's other requests to the provider have no body.
    if (!(body instanceof URLSearchParams)) return send(url, options);
    const secrets = [...credentials, ...body.getAll("code"), ...body.getAll("code_verifier")];
    const refusals: string[] = [];
    for (const method of methods) {
      const response = await send(url, {
        ...options,
        headers: {
          ...options.headers,
          ...(method.basic && { authorization: `Basic ${method.basic}` }),
        },
        body: new URLSearchParams({ ...Object.fromEntries(body), ...method.fields }),
      });
      const answer: ErrorAnswer = response.ok
        ? {}
        : Object(await response.json().catch(() => ({})));
      // `invalid_grant` refuses the code, not the client. If an earlier attempt used up the code,
      // the user's next sign-in starts with the right method.
      const isAccepted = response.ok || answer.error === "invalid_grant";
      if (isAccepted) methods = [method, ...methods.filter((other) => other !== method)];
      if (response.ok) return response;
      refusals.push(`${describeAnswer(answer, secrets)} (${method.name}, HTTP ${response.status})`);
      if (isAccepted || ![400, 401, 403].includes(response.status)) break;
    }
    throw new ProviderError(refusals.join("; "));
  };
}

function methodsOf(id: string, secret: string, advertised: readonly string[] = []): Method[] {
  const post = { name: "client_secret_post", fields: { client_id: id, client_secret: secret } };
  // RFC 6749, section 2.3.1, URL-encodes both values, but some providers do not decode them.
  const encoded = btoa(`${encodeURIComponent(id)}:${encodeURIComponent(secret)}`);
  const unencoded = Buffer.from(`${id}:${secret}`).toString("base64");
  const basic = [{ name: "client_secret_basic", basic: encoded }];
  if (unencoded !== encoded)
    basic.push({ name: "unencoded client_secret_basic", basic: unencoded });
  return advertised.includes(post.name) ? [post, ...basic] : [...basic, post];
}
