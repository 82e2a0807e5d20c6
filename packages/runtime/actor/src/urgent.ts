import type { Message } from "./message.ts";

const URGENT_PREFIX = "!";

/**
 * Returns the name for a `Context` whose messages overtake all others in the mailbox. Use it only
 * for a little periodic work that shows others that the service is alive, such as renewing a lease.
 */
export function urgent(name: string): string {
  return URGENT_PREFIX + name;
}

/** True if the message belongs to a context with an urgent name. */
export function isUrgent(message: Message): boolean {
  return recipientOf(message).startsWith(URGENT_PREFIX);
}

function recipientOf(message: Message): string {
  if ("reader" in message) return message.reader;
  if ("listener" in message) return message.listener;
  if ("tag" in message) return message.tag;
  return message.kind === "timer" ? message.id : "";
}
