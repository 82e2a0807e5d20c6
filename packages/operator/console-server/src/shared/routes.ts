import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Pages } from "../pages.ts";
import { Cookie } from "./cookie.ts";
import { explainRefusedGroups } from "./groups.ts";
import { describeFailure, type Identity, type IdentityProvider } from "./identity-provider.ts";
import { formatMessagePage, MESSAGE_PAGE_POLICY, type MessagePage } from "./message-page.ts";
import { PendingSignIns, SIGN_IN_TIMEOUT_MS } from "./pending-sign-ins.ts";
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
  readonly #pending = new PendingSignIns();
  readonly #sessionCookie: Cookie;
  readonly #pendingCookie: Cookie;
  #exchanges = 0;

  constructor(deps: RouteDeps) {
    this.#deps = deps;
    this.#sessions = new Sessions(deps.settings.sessionLifetimeMs);
    this.#sessionCookie = new Cookie("session", deps.url);
    this.#pendingCookie = new Cookie("sign-in", deps.url);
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
      case SWITCH_ACCOUNT:
        return this.#beginSignIn(search, pathname === SWITCH_ACCOUNT);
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

  #page(path: string, search: string, headers: IncomingHttpHeaders): Reply {
    if (this.sessionOf(headers) === undefined) {
      const link = { label: "Sign in", href: `${SIGN_IN}${search}` };
      const [title, text] = this.#sessionCookie.read(headers)
        ? ["Your session has expired", "Sign in again to return to the same view."]
        : ["Sign in to the console", "You continue at your organisation's identity provider."];
      return message(403, { title, text, link });
    }
    const page = this.#deps.pages.get(path);
    if (page === undefined) return { status: 404, body: "There is no such page.\n" };
    return { status: 200, headers: { "Content-Type": page.type }, body: page.bytes };
  }

  async #beginSignIn(search: string, forceLogin: boolean): Promise<Reply> {
    const view = JSON.stringify(search).length > MAX_SEARCH_LENGTH ? "" : search;
    const redirectUri = new URL(CALLBACK_PATH, this.#deps.url);
    const { url, pending } = await this.#deps.provider.begin(redirectUri, view, forceLogin);
    const sealed = this.#pending.seal(pending, Date.now());
    const cookie = this.#pendingCookie.set(sealed, SIGN_IN_TIMEOUT_MS);
    return { status: 303, headers: { Location: url.href, "Set-Cookie": cookie } };
  }

  async #finishSignIn(search: string, headers: IncomingHttpHeaders): Promise<Reply> {
    const { url, provider, log } = this.#deps;
    const callback = new URL(`${CALLBACK_PATH}${search}`, url);
    const pending = this.#pending.open(this.#pendingCookie.read(headers) ?? "", Date.now());
    if (pending === undefined || pending.state !== callback.searchParams.get("state")) {
      return failure(400, "The sign-in took too long, or was started in another tab or browser.");
    }
    if (this.#exchanges >= MAX_EXCHANGES) return failure(503, "Too many sign-ins are in progress.");
    this.#exchanges += 1;
    try {
      return this.#startSession(await provider.finish(callback, pending), pending.search, headers);
    } catch (error) {
      log(`sign-in failed: ${describeFailure(error)}`);
      const text = "The identity provider did not confirm it. The console's log has the reason.";
      return failure(403, text, pending.search);
    } finally {
      this.#exchanges -= 1;
    }
  }

  #startSession(identity: Identity, search: string, headers: IncomingHttpHeaders): Reply {
    const { url, settings, log } = this.#deps;
    const { subject, name, groups, groupsProblem } = identity;
    const role = roleOf(groups ?? [], settings.groups);
    const cleared = this.#pendingCookie.clear();
    this.#sessions.end(this.#sessionCookie.read(headers));
    if (role === undefined) {
      const reason = groupsProblem ?? explainRefusedGroups(groups ?? [], settings.groups);
      log(`refused ${name} (${subject}): ${reason}`);
      const request = groupsProblem ? `look into this: ${groupsProblem}` : "add you.";
      const page = {
        title: "You do not have access",
        text: `${name} is not in a group that may use this console. Ask its administrator to ${request}`,
        link: { label: "Use another account", href: `${SWITCH_ACCOUNT}${search}` },
      };
      return message(403, page, { "Set-Cookie": [cleared, this.#sessionCookie.clear()] });
    }
    log(`${name} (${subject}) signed in as ${role}`);
    const cookie = this.#sessionCookie.set(this.#sessions.start({ subject, name, role }));
    // Only a query string survives the sign-in, so this redirect cannot leave the console.
    const location = `${url.origin}/${search}`;
    return { status: 303, headers: { Location: location, "Set-Cookie": [cleared, cookie] } };
  }

  #signOut(headers: IncomingHttpHeaders): Reply {
    if (headers.origin === undefined) return { status: 403, body: "Sign out in the console.\n" };
    const session = this.sessionOf(headers);
    if (session !== undefined) this.#deps.log(`${session.name} (${session.subject}) signed out`);
    this.#sessions.end(this.#sessionCookie.read(headers));
    return { status: 204, headers: { "Set-Cookie": this.#sessionCookie.clear() } };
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

function failure(status: number, text: string, search = ""): Reply {
  const link = { label: "Try again", href: `${SIGN_IN}${search}` };
  return message(status, { title: "Sign-in failed", text, link });
}
