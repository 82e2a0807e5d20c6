import { alertName } from "@ringwall/problems";
import type { NotificationBody } from "./notification.ts";

/** Leaves room for the text in every receiver's limits. */
const MAX_URL_LENGTH = 500;

/** Pages that help with an alert. Ringwall has no site of its own, so the operator names them. */
export interface AlertLinks {
  readonly console?: string;
  readonly runbook?: string;
}

/** The server's settings. An empty one gives no link. */
export interface LinkSettings {
  readonly alertConsoleUrl: string;
  readonly alertRunbookUrl: string;
}

/** Parses one of `LinkSettings`. Returns undefined if it is invalid, or could hold a secret. */
export function parseLinkUrl(text: string): string | undefined {
  if (text === "") return "";
  const url = URL.parse(text);
  if (url?.protocol !== "https:" && url?.protocol !== "http:") return undefined;
  if (url.username !== "" || url.password !== "" || url.href.includes("#")) return undefined;
  // In chat tools, `|` ends a link's address.
  return url.href.length > MAX_URL_LENGTH ? undefined : url.href.replaceAll("|", "%7C");
}

/** Returns the address of an event's section in a copy of the runbook. */
export function runbookSection(page: string, event: NotificationBody["event"]): string {
  return `${page}#${alertName(event).toLowerCase()}`;
}

/** Returns the links of an event. The console's first screen lists the firing alerts. */
export function linksOf(event: NotificationBody["event"], settings: LinkSettings): AlertLinks {
  const { alertConsoleUrl, alertRunbookUrl } = settings;
  return {
    ...(alertConsoleUrl !== "" && { console: alertConsoleUrl }),
    ...(alertRunbookUrl !== "" && { runbook: runbookSection(alertRunbookUrl, event) }),
  };
}
