import type { IncomingHttpHeaders } from "node:http";
import { Cookie } from "./cookie.ts";
import { type PendingSignIn, PendingSignIns, SIGN_IN_TIMEOUT_MS } from "./pending-sign-ins.ts";

const PURPOSE = "sign-in-";
const ID_LENGTH = 8;
/** Finds each pending sign-in in a Cookie header, with its id. */
const PENDING = new RegExp(`${PURPOSE}([\\w-]{${ID_LENGTH}})[^;]*`, "g");
/** Above this, abandoned sign-ins are dropped. Proxies commonly refuse a header of over 8 KiB. */
const MAX_BYTES = 4_000;

/** Keeps each pending sign-in in a cookie of its own, because several tabs may sign in at once. */
export class PendingCookies {
  readonly #url: URL;
  readonly #signIns = new PendingSignIns();

  constructor(url: URL) {
    this.#url = url;
  }

  /** Returns the Set-Cookie values that store a sign-in. */
  set(pending: PendingSignIn, { cookie = "" }: IncomingHttpHeaders): string[] {
    const others = [...cookie.matchAll(PENDING)];
    const bytes = others.reduce((sum, [pair]) => sum + pair.length, 0);
    const sealed = this.#signIns.seal(pending, Date.now());
    return [
      ...(bytes > MAX_BYTES ? others.map(([, id = ""]) => this.#cookie(id).clear()) : []),
      this.#cookie(pending.state).set(sealed, SIGN_IN_TIMEOUT_MS),
    ];
  }

  /** Returns the sign-in with this state, if this browser started it and it has not expired. */
  read(state: string, headers: IncomingHttpHeaders): PendingSignIn | undefined {
    const pending = this.#signIns.open(this.#cookie(state).read(headers) ?? "", Date.now());
    return pending?.state === state ? pending : undefined;
  }

  /** Returns the Set-Cookie value that deletes a sign-in. */
  clear({ state }: PendingSignIn): string {
    return this.#cookie(state).clear();
  }

  #cookie(state: string): Cookie {
    return new Cookie(PURPOSE + state.slice(0, ID_LENGTH), this.#url);
  }
}
