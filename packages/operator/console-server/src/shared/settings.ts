import { isIP } from "node:net";
import { OperatorError } from "@ringwall/basics";
import { parseDuration } from "@ringwall/client";
import type { Address } from "@ringwall/text-formats";
import {
  flagOf,
  SHARED_OPTION_NAMES,
  type SharedOptionName,
  type SharedOptions,
} from "./options.ts";
import type { RoleGroups } from "./roles.ts";

/** Path of the redirect URI that the provider must know. */
export const CALLBACK_PATH = "/auth/callback";

/** How to sign users in. */
export interface OidcSettings {
  readonly issuer: URL;
  readonly clientId: string;
  readonly scopes: readonly string[];
  readonly groupsClaim: string;
}

/** Paths of a certificate chain and its key. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** The validated settings of a shared console. They hold no secret. */
export interface SharedSettings {
  readonly listen: Address;
  /** Undefined only on loopback, where browsers then use the listening address. */
  readonly publicUrl: URL | undefined;
  /** Undefined: the console itself serves plain HTTP. */
  readonly certificate: CertificateFiles | undefined;
  readonly oidc: OidcSettings;
  readonly groups: RoleGroups;
  readonly sessionLifetimeMs: number;
}

const LOOPBACK: ReadonlySet<string> = new Set(["127.0.0.1", "localhost", "::1", "[::1]"]);
const MAX_SESSION_LIFETIME_MS = 7 * 86_400_000;

/** Parses `HOST`, `HOST:PORT` or `[IPV6]:PORT`. Throws OperatorError `usage`. */
export function parseListenAddress(text: string, defaultPort: number): Address {
  const [, ipv6, name, digits] = /^(?:\[(.+)\]|([\w.-]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = (ipv6 ?? name ?? "").toLowerCase();
  const port = digits === undefined ? defaultPort : Number(digits);
  if (/^\d*$/.test(host) || (ipv6 !== undefined && isIP(ipv6) !== 6) || port > 65_535) {
    throw usage(`--listen "${text}" is not an address`, "examples: 0.0.0.0:4280, [::]:4280");
  }
  return { host, port };
}

/**
 * Validates the options. Returns undefined for a personal console, which listens on loopback and has
 * no other option. Throws OperatorError `usage`, above all if sign-in or TLS is missing.
 */
export function readSharedSettings(
  options: SharedOptions,
  listen: Address,
): SharedSettings | undefined {
  if (!options.oidcIssuer) {
    const hint = "set --oidc-issuer and --oidc-client-id; see docs/operations/console.md";
    if (!LOOPBACK.has(listen.host)) throw usage(`listening on ${listen.host} needs sign-in`, hint);
    const stray = SHARED_OPTION_NAMES.find((name) => name !== "listen" && options[name]);
    if (stray !== undefined) throw usage(`${flagOf(stray)} needs sign-in`, hint);
    return undefined;
  }
  if (!options.oidcClientId) throw usage("--oidc-issuer needs --oidc-client-id");
  const groups = {
    viewer: readList("viewerGroups", options.viewerGroups),
    observer: readList("observerGroups", options.observerGroups),
  };
  if (groups.viewer.length + groups.observer.length === 0) {
    throw usage("no group may sign in", "set --viewer-groups, --observer-groups or both");
  }
  const scopes = readList("oidcScopes", options.oidcScopes || "profile,email");
  return {
    listen,
    ...readTransport(options, listen),
    oidc: {
      issuer: readUrl("oidcIssuer", options.oidcIssuer),
      clientId: options.oidcClientId,
      scopes: [...new Set(["openid", ...scopes])],
      groupsClaim: options.oidcGroupsClaim || "groups",
    },
    groups,
    sessionLifetimeMs: readLifetime(options.sessionLifetime || "15m"),
  };
}

function readTransport(
  options: SharedOptions,
  { host }: Address,
): Pick<SharedSettings, "publicUrl" | "certificate"> {
  const { tlsCert: cert, tlsKey: key } = options;
  const termination = options.tlsTermination || "console";
  if (termination !== "console" && termination !== "proxy") {
    throw usage(`--tls-termination is "console" or "proxy", not "${termination}"`);
  }
  if (!cert !== !key) throw usage("--tls-cert and --tls-key must be given together");
  const certificate = cert && key ? { cert, key } : undefined;
  const hasProxy = termination === "proxy";
  if (hasProxy && certificate) throw usage("--tls-termination proxy takes no --tls-cert");
  const hasTls = hasProxy || certificate !== undefined;
  const hint = "set --tls-cert and --tls-key, or --tls-termination proxy";
  if (!hasTls && !LOOPBACK.has(host)) throw usage(`listening on ${host} needs TLS`, hint);
  if (!options.publicUrl) {
    if (!hasProxy && LOOPBACK.has(host)) return { publicUrl: undefined, certificate };
    throw usage("--public-url is required", "example: --public-url https://console.example.com");
  }
  const publicUrl = readUrl("publicUrl", options.publicUrl);
  if (publicUrl.pathname !== "/") {
    throw usage("--public-url cannot have a path", "give the console a host name of its own");
  }
  const isHttps = publicUrl.protocol === "https:";
  if (isHttps && !hasTls) throw usage("an https --public-url needs TLS", hint);
  if (!isHttps && hasTls) throw usage("with TLS, --public-url must begin with https://");
  return { publicUrl, certificate };
}

function readUrl(name: SharedOptionName, text: string): URL {
  const url = URL.parse(text);
  const isLocal = url?.protocol === "http:" && LOOPBACK.has(url.hostname);
  if (url === null || (url.protocol !== "https:" && !isLocal)) {
    throw usage(`${flagOf(name)} must be an https URL`, "http is allowed only for loopback");
  }
  if (url.href !== `${url.origin}${url.pathname}`) {
    throw usage(`${flagOf(name)} cannot have a user name, a query or a fragment`);
  }
  return url;
}

/** Reads comma-separated names, or a JSON array for names with commas, such as LDAP's. */
function readList(name: SharedOptionName, text = ""): string[] {
  if (!text.startsWith("[")) return text.split(",").flatMap((each) => each.trim() || []);
  try {
    const list: unknown[] = JSON.parse(text);
    if (list.every((each) => typeof each === "string")) return list;
  } catch {
    // Reported below.
  }
  throw usage(`${flagOf(name)} is not a JSON array of strings`, 'write a,b or ["a","b"]');
}

function readLifetime(text: string): number {
  const lifetimeMs = parseDuration(text);
  if (lifetimeMs !== undefined && lifetimeMs <= MAX_SESSION_LIFETIME_MS) return lifetimeMs;
  throw usage(`--session-lifetime is "${text}"; write a time of at most 7d, such as 30m or 8h`);
}

function usage(message: string, hint?: string): OperatorError {
  return new OperatorError("usage", message, hint === undefined ? {} : { hint });
}
