import { ALERT_EVENTS, alertSecretName } from "@ringwall/wire";
import type { AlertSinkSpec } from "../model.ts";
import type { AddFinding } from "./add-finding.ts";
import { checkName } from "./grammar.ts";

const EVENT = /^[a-z][a-z0-9-]{0,62}$/;

/** Validates the name, URL and event list of each alert sink. */
export function checkAlertSinks(sinks: readonly AlertSinkSpec[], note: AddFinding): void {
  sinks.forEach((sink, index) => {
    const prefix = `alertSinks[${index}]`;
    checkName(sink.name, `${prefix}.name`, note);
    const problem = urlProblem(sink.url);
    if (problem !== undefined) note(`${prefix}.url`, "url", problem);
    sink.events?.forEach((event, position) => {
      if (!EVENT.test(event)) {
        const message = `event name "${event}" is invalid; use lowercase letters, digits and -`;
        note(`${prefix}.events[${position}]`, "events", message);
      } else if (!ALERT_EVENTS.some((known) => known === event)) {
        const message = `event "${event}" is unknown; use one of ${ALERT_EVENTS.join(", ")}`;
        note(`${prefix}.events[${position}]`, "event-unknown", message);
      }
    });
    if (sink.events?.length === 0) {
      note(
        `${prefix}.events`,
        "events",
        "the list is empty; add an event, or omit the list for all events",
      );
    }
  });
}

/** Returns the validation error for a sink URL, if any. The message never includes credentials. */
function urlProblem(text: string): string | undefined {
  if (text.startsWith("secret:")) {
    return alertSecretName(text) === undefined
      ? "is not a valid secret name; use secret:NAME, with up to 63 lowercase letters, digits, - and _"
      : undefined;
  }
  if (!URL.canParse(text))
    return "is not a valid URL; use one such as https://alerts.example.org/hook";
  const url = new URL(text);
  if (url.protocol !== "https:" && url.protocol !== "http:") {
    return `scheme ${url.protocol} is not supported; use an https or http URL, or secret:NAME`;
  }
  return urlCredentialsProblem(text);
}

/** Returns the validation error for a URL with a user name or password. */
export function urlCredentialsProblem(text: string): string | undefined {
  if (!URL.canParse(text)) return undefined;
  const url = new URL(text);
  return url.username === "" && url.password === ""
    ? undefined
    : "contains credentials; keep secrets out of the config tree";
}
