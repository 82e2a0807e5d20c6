import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Pages } from "../pages.ts";
import { Cookie } from "./cookie.ts";
import { explainRefusedGroups } from "./groups.ts";
import {
  describeFailure,
  type Identity,
  type IdentityProvider,
  type Prompt,
} from "./identity-provider.ts";
import { formatMessagePage, MESSAGE_PAGE_POLICY, type MessagePage } from "./message-page.ts";
import { PendingCookies } from "./pending-cookies.ts";
import type { PendingSignIn } from "./pending-sign-ins.ts";
import { roleOf } from "./roles.ts";
import { Sessions, type UserSession } from "./sessions.ts";
import { CALLBACK_PATH, type SharedSettings } from "./settings.ts";

/** An HTTP response. */
export interface Reply {
  readonly status: number;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Buffer;
}

/** Dependencies of `Routes`. */
export interface RouteDeps {
  readonly settings: SharedSettings;
  /** The address that browsers use. Nothing is derived from Host or X-Forwarded-* headers. */
  readonly url: URL;
  readonly provider: IdentityProvider;
  readonly pages: Pages;
  /** Logs a sign-in, a refusal or a sign-out. */
  readonly log: (message: string) => void;
}

const SIGN_IN = "/auth/sign-in";
const SWITCH_ACCOUNT = "/auth/switch-account";
/** A longer view would not fit in a cookie, and is forgotten during sign-in. */
const MAX_SEARCH_LENGTH = 2_000;
/** Maximum concurrent requests to the provider's token endpoint. */
const MAX_EXCHANGES = 64;

/** Answers the HTTP requests of the shared console, and authenticates its sockets. */
export class Routes {
  readonly #deps: RouteDeps;
  readonly #sessions: Sessions;
  readonly #pending: PendingCookies;
  readonly #sessionCookie: Cookie;
  readonly #hintCookie: Cookie;
  #exchanges = 0;

  constructor(deps: RouteDeps) {
    this.#deps = deps;
    this.#sessions = new Sessions(deps.settings.sessionLifetimeMs);
    this.#sessionCookie = new Cookie("session", deps.url);
    this.#hintCookie = new Cookie("account", deps.url);
    this.#pending = new PendingCookies(deps.url);
  }

  /** Returns the session of a same-origin request. */
  sessionOf(headers: IncomingHttpHeaders): UserSession | undefined {
    if (!this.#isSameOrigin(headers)) return undefined;
    return this.#sessions.find(this.#sessionCookie.read(headers));
  }

  async answer({ method, url: target = "/", headers }: IncomingMessage): Promise<Reply> {
    // Probes address the pod or container, so their Host header is not the console's.
    if (target === "/livez" || target === "/readyz") return { status: 200, body: "ok\n" };
    if (!this.#isSameOrigin(headers)) {
      const body = `This console accepts only same-origin requests to ${this.#deps.url}\n`;
      return { status: 403, body };
    }
    const { pathname = "", search = "" } = URL.parse(target, this.#deps.url.href) ?? {};
    if (method === "POST" && pathname === "/auth/sign-out") return this.#signOut(headers);
    if (method !== "GET" && method !== "HEAD") {
      return { status: 405, headers: { Allow: "GET, HEAD" }, body: "This console is read-only.\n" };
    }
    switch (pathname) {
      case "/favicon.ico":
        return { status: 204 };
      case SIGN_IN:
        return this.#beginSignIn(search, headers);
      case SWITCH_ACCOUNT:
        return this.#beginSignIn(search, headers, { prompt: "login" });
      case CALLBACK_PATH:
        return this.#finishSignIn(search, headers);
      case "/auth/signed-out":
        return message(200, {
          title: "You have signed out",
          text: "You may still be signed in at your identity provider.",
          link: { label: "Sign in again", href: SWITCH_ACCOUNT },
        });
      default:
        return this.#page(pathname, search, headers);
    }
  }

  #isSameOrigin({ host = "", origin }: IncomingHttpHeaders): boolean {
    const { url } = this.#deps;
    // A proxy may add the default port.
    const hosts = [url.host, `${url.host}:443`];
    return hosts.includes(host.toLowerCase()) && (origin === undefined || origin === url.origin);
  }

  #page(path: string, search: string, headers: IncomingHttpHeaders): Reply | Promise<Reply> {
    if (this.sessionOf(headers) === undefined) {
      if (!this.#sessionCookie.read(headers)) {
        const text = "You continue at your organisation's identity provider.";
        return message(403, { title: "Sign in to the console", text, link: signInLink(search) });
      }
      // Only a tab can follow a redirect to the provider. The page's own requests must see the refusal.
      if (headers["sec-fetch-dest"] !== "document") return expired(search);
      const hint = Buffer.from(this.#hintCookie.read(headers) ?? "", "base64url").toString();
      const prompt: Prompt = { prompt: "none", ...(hint !== "" && { login_hint: hint }) };
      return this.#beginSignIn(search, headers, prompt);
    }
    const page = this.#deps.pages.get(path);
    if (page === undefined) return { status: 404, body: "There is no such page.\n" };
    return { status: 200, headers: { "Content-Type": page.type }, body: page.bytes };
  }

  async #beginSignIn(
    search: string,
    headers: IncomingHttpHeaders,
    prompt?: Prompt,
  ): Promise<Reply> {
    const view = JSON.stringify(search).length > MAX_SEARCH_LENGTH ? "" : search;
    const redirectUri = new URL(CALLBACK_PATH, this.#deps.url);
    const { url, pending } = await this.#deps.provider.begin(redirectUri, view, prompt);
    const cookies = this.#pending.set(pending, headers);
    return { status: 303, headers: { Location: url.href, "Set-Cookie": cookies } };
  }

  async #finishSignIn(search: string, headers: IncomingHttpHeaders): Promise<Reply> {
    const { url, provider, log } = this.#deps;
    const callback = new URL(`${CALLBACK_PATH}${search}`, url);
    const pending = this.#pending.read(callback.searchParams.get("state") ?? "", headers);
    if (pending === undefined)
      return failure(400, "The sign-in took too long, or was started in another browser.");
    // Another tab has signed in meanwhile.
    if (pending.isSilent && this.sessionOf(headers) !== undefined) return this.#openView(pending);
    if (this.#exchanges >= MAX_EXCHANGES)
      return failure(503, "Too many sign-ins are in progress.", pending.search);
    this.#exchanges += 1;
    try {
      return this.#startSession(await provider.finish(callback, pending), pending, headers);
    } catch (error) {
      log(`${pending.isSilent ? "silent " : ""}sign-in failed: ${describeFailure(error)}`);
      if (pending.isSilent) return expired(pending.search);
      const text = "The identity provider did not confirm it. The console's log has the reason.";
      return failure(403, text, pending.search);
    } finally {
      this.#exchanges -= 1;
    }
  }

  #startSession(identity: Identity, pending: PendingSignIn, headers: IncomingHttpHeaders): Reply {
    const { settings, log } = this.#deps;
    const { subject, name, loginHint = "", groups, groupsProblem } = identity;
    const role = roleOf(groups ?? [], settings.groups);
    const previous = this.#sessionCookie.read(headers) || undefined;
    if (role === undefined) {
      this.#sessions.end(previous);
      const reason = groupsProblem ?? explainRefusedGroups(groups ?? [], settings.groups);
      log(`refused ${name} (${subject}): ${reason}`);
      const request = groupsProblem ? `look into this: ${groupsProblem}` : "add you.";
      const page = {
        title: "You do not have access",
        text: `${name} is not in a group that may use this console. Ask its administrator to ${request}`,
        link: { label: "Use another account", href: `${SWITCH_ACCOUNT}${pending.search}` },
      };
      return message(403, page, {
        "Set-Cookie": [this.#pending.clear(pending), ...this.#forgetUser()],
      });
    }
    log(`${name} (${subject}) signed in as ${role}`);
    return this.#openView(pending, [
      this.#sessionCookie.set(this.#sessions.start({ subject, name, role }, previous)),
      this.#hintCookie.set(Buffer.from(loginHint).toString("base64url")),
    ]);
  }

  #openView(pending: PendingSignIn, cookies: readonly string[] = []): Reply {
    // Only a query string survives the sign-in, so this redirect cannot leave the console.
    const location = `${this.#deps.url.origin}/${pending.search}`;
    const all = [this.#pending.clear(pending), ...cookies];
    return { status: 303, headers: { Location: location, "Set-Cookie": all } };
  }

  /** Without these cookies, the browser is not signed in silently. */
  #forgetUser(): string[] {
    return [this.#sessionCookie.clear(), this.#hintCookie.clear()];
  }

  #signOut(headers: IncomingHttpHeaders): Reply {
    if (headers.origin === undefined) return { status: 403, body: "Sign out in the console.\n" };
    const session = this.sessionOf(headers);
    if (session !== undefined) this.#deps.log(`${session.name} (${session.subject}) signed out`);
    this.#sessions.end(this.#sessionCookie.read(headers));
    return { status: 204, headers: { "Set-Cookie": this.#forgetUser() } };
  }
}

function message(status: number, page: MessagePage, more: OutgoingHttpHeaders = {}): Reply {
  const headers = {
    "Content-Type": "text/html; charset=utf-8",
    "Content-Security-Policy": MESSAGE_PAGE_POLICY,
    ...more,
  };
  return { status, headers, body: formatMessagePage(page) };
}

function signInLink(search: string): MessagePage["link"] {
  return { label: "Sign in", href: `${SIGN_IN}${search}` };
}

function expired(search: string): Reply {
  const text = "Sign in again to return to the same view.";
  return message(403, { title: "Your session has expired", text, link: signInLink(search) });
}

function failure(status: number, text: string, search = ""): Reply {
  const link = { label: "Try again", href: `${SIGN_IN}${search}` };
  return message(status, { title: "Sign-in failed", text, link });
}
