import { messageOf, systemCode } from "@ringwall/basics";
import { httpRequest, proxyFor } from "@ringwall/installation";
import { ProviderError } from "./provider-error.ts";

/** The variables of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** The part of a request that the console uses. */
export interface ProviderRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: URLSearchParams;
  readonly signal?: AbortSignal;
}

/** Sends one request to the identity provider. Follows no redirect. */
export type ProviderFetch = (url: string, request: ProviderRequest) => Promise<Response>;

/** Returns a `fetch` that honours HTTPS_PROXY, HTTP_PROXY and NO_PROXY. */
export function providerFetch(environment: Environment): ProviderFetch {
  return (url, request) => {
    const proxy = proxyFor(url, environment);
    if (proxy === undefined) return fetch(url, { ...request, redirect: "manual" });
    return fetchThrough(proxy, new URL(url), request);
  };
}

/** Throws ProviderError, whose message leaves out the proxy's credentials. */
async function fetchThrough(
  proxy: string,
  target: URL,
  { method, headers, body, signal }: ProviderRequest,
): Promise<Response> {
  const proxyUrl = URL.parse(proxy);
  if (proxyUrl?.protocol !== "http:" && proxyUrl?.protocol !== "https:") {
    const variable = target.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
    throw new ProviderError(`${variable} must be an http or https URL`);
  }
  const request = { proxy, signal, method, headers, body: body?.toString() };
  const answer = await httpRequest(target, request).catch((error: unknown) => {
    const reason = systemCode(error) ?? messageOf(error);
    throw new ProviderError(
      `cannot reach ${target.host} through the proxy ${proxyUrl.host} (${reason})`,
    );
  });
  // A Response with status 204 or 304 must have no body.
  return new Response(answer.body.length === 0 ? null : answer.body, {
    status: answer.statusCode,
    headers: Object.entries(answer.headers).map(([name, value]) => [name, String(value)]),
  });
}
