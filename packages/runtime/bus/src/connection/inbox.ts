import type { Msg } from "@nats-io/nats-core";
import { BusError } from "../errors.ts";

const INBOX = /^_INBOX(\.[A-Za-z0-9_-]+)+$/;
const MAX_PREFIX_LENGTH = 128;

/**
 * True if the subject is a plain inbox, the only kind that answers and watch frames may be sent to.
 * This prevents a confused deputy attack: the client chooses the reply subject, and the service has
 * wider publish permissions. Any other subject would let the client publish as the service, or
 * command the server through `$JS.API.…`.
 */
export function isInbox(subject: string): boolean {
  return INBOX.test(subject);
}

/**
 * Returns the inbox prefix of a user. Roles may only subscribe below `_INBOX.<own key>`, so that
 * nobody reads another user's replies; a custom prefix is therefore nested there.
 * Throws BusError `invalid-option`.
 */
export function inboxPrefixOf(publicKey: string, custom?: string): string {
  const own = `_INBOX.${publicKey}`;
  if (custom === undefined || custom === "_INBOX") return own;
  const isOwn = custom === own || custom.startsWith(`${own}.`);
  const prefix = isOwn ? custom : `${own}.${custom.replace(/^_INBOX\./, "")}`;
  if (custom.length > MAX_PREFIX_LENGTH || !isInbox(prefix)) {
    const allowed = `dot-separated words of [A-Za-z0-9_-], at most ${MAX_PREFIX_LENGTH} characters`;
    throw new BusError(
      "invalid-option",
      `--nats-inbox-prefix is "${custom}"; it must be ${allowed}`,
    );
  }
  return prefix;
}

/** Answers a request. Does nothing if its reply subject is not an inbox. */
export function respondToInbox(request: Msg, payload: Uint8Array | string): void {
  if (isInbox(request.reply ?? "")) request.respond(payload);
}
