import { ALERTS, alertName } from "@ringwall/problems";
import type { AlertFormat } from "@ringwall/wire";
import { type AlertLinks, type LinkSettings, linksOf, runbookSection } from "./links.ts";
import type { NotificationBody } from "./notification.ts";

const MINUTE_MS = 60_000;
/** PagerDuty's limit for a summary, which is the lowest of all receivers. */
const MAX_TEXT_BYTES = 1024;
const MAX_DEDUP_KEY_LENGTH = 255;
const MAX_SLACK_SECTION_LENGTH = 3000;
/** How long Alertmanager keeps an alert that is not sent again. It outlasts restarts and back-offs. */
const FIRING_LIFETIME_MS = 60 * MINUTE_MS;
/** Longer than Alertmanager's default `group_interval`, so that the event is notified as firing. */
const ONE_OFF_LIFETIME_MS = 15 * MINUTE_MS;
const CLOCK_SKEW_MS = MINUTE_MS;

/** The inputs of a body that are never stored. */
interface RequestContext {
  readonly nowMs: number;
  /** PagerDuty's integration key; empty for other formats. */
  readonly routingKey: string;
  /** Absent: the body has no links. */
  readonly linkSettings?: LinkSettings;
}

type LinkedNotification = NotificationBody & { readonly links: AlertLinks };

type Formatter = (notification: LinkedNotification, context: RequestContext) => object;

/**
 * Chat tools get only the links and `text`, which holds nothing that a host wrote, and none of the characters
 * that start a mention.
 */
const FORMATTERS: Readonly<Record<Exclude<AlertFormat, "ringwall">, Formatter>> = {
  alertmanager: formatAlertmanager,
  pagerduty: formatPagerDuty,
  "google-chat": ({ text, links }) => ({ text: [text, ...chatLinks(links)].join(" ") }),
  teams: formatTeams,
  slack: formatSlack,
};

/** Converts a stored notification to the body of one request. */
export function formatBody(format: AlertFormat, body: string, context: RequestContext): string {
  const stored: NotificationBody = JSON.parse(body);
  const links = context.linkSettings ? linksOf(stored.event, context.linkSettings) : {};
  if (format === "ringwall")
    return Object.keys(links).length === 0 ? body : JSON.stringify({ ...stored, links });
  // A detail may have been cut inside a surrogate pair, which strict JSON parsers refuse.
  const notification: NotificationBody = JSON.parse(body, (_key, value: unknown) =>
    typeof value === "string" ? value.replace(/\p{Cs}/gu, "") : value,
  );
  const text = truncate(notification.text);
  return JSON.stringify(FORMATTERS[format]({ ...notification, text, links }, context));
}

function titledLinks(links: AlertLinks): { title: string; url: string }[] {
  return [
    ...(links.console ? [{ title: "Console", url: links.console }] : []),
    ...(links.runbook ? [{ title: "Runbook", url: links.runbook }] : []),
  ];
}

/** Slack and Google Chat have the same syntax for a link. */
function chatLinks(links: AlertLinks): string[] {
  return titledLinks(links).map(({ title, url }) => `<${url}|${title}>`);
}

function truncate(text: string): string {
  if (Buffer.byteLength(text) <= MAX_TEXT_BYTES) return text;
  const room = new Uint8Array(MAX_TEXT_BYTES - Buffer.byteLength("…"));
  return `${text.slice(0, new TextEncoder().encodeInto(text, room).read)}…`;
}

/** Labels identify an alert in Alertmanager, so everything that can change is an annotation. */
function formatAlertmanager(notification: LinkedNotification, { nowMs }: RequestContext): object {
  const { alertId, event, status, environment, text, startedAt, time, subjects } = notification;
  const { severity, isOneOff } = ALERTS[event];
  const { links } = notification;
  const labels = { alertname: alertName(event), event, environment, severity };
  // Alertmanager ignores an earlier end unless it has passed on its own clock (`Alert.Merge`).
  const endsMs =
    status === "resolved"
      ? Date.parse(time) - CLOCK_SKEW_MS
      : nowMs + (isOneOff ? ONE_OFF_LIFETIME_MS : FIRING_LIFETIME_MS);
  return [
    {
      labels: isOneOff ? { ...labels, alert_id: alertId } : labels,
      // Templates copy annotations into chat messages, so the hosts' own details stay out.
      annotations: {
        summary: text,
        count: String(notification.count),
        subjects: subjects.map(({ id }) => id).join(", "),
        // The Prometheus rules have the same annotation. Common templates link to `runbook_url`.
        runbook: links.runbook ?? runbookSection("docs/runbook.md", event),
        runbook_url: links.runbook,
      },
      generatorURL: links.console,
      startsAt: startedAt,
      endsAt: new Date(Math.max(endsMs, Date.parse(startedAt))).toISOString(),
    },
  ];
}

function formatPagerDuty(notification: LinkedNotification, { routingKey }: RequestContext): object {
  const { alertId, event, status, environment, text, time, count, subjects } = notification;
  const links = titledLinks(notification.links).map(({ title, url }) => ({
    href: url,
    text: title,
  }));
  return {
    routing_key: routingKey,
    event_action: status === "resolved" ? "resolve" : "trigger",
    dedup_key: alertId.slice(-MAX_DEDUP_KEY_LENGTH),
    payload: {
      summary: text,
      source: `ringwall-${environment}`,
      severity: ALERTS[event].severity,
      timestamp: time,
      class: event,
      custom_details: { count, subjects },
    },
    ...(links.length > 0 && { links }),
  };
}

/** Unlike a TextBlock, a TextRun does not interpret Markdown. */
function formatTeams({ text, links }: LinkedNotification): object {
  const body = [{ type: "RichTextBlock", inlines: [{ type: "TextRun", text }] }];
  const actions = titledLinks(links).map((link) => ({ type: "Action.OpenUrl", ...link }));
  const content = {
    type: "AdaptiveCard",
    version: "1.2",
    body,
    ...(actions.length > 0 && { actions }),
  };
  const contentType = "application/vnd.microsoft.card.adaptive";
  return { type: "message", attachments: [{ contentType, contentUrl: null, content }] };
}

/** Slack shows the block in the channel, and `text` in push notifications. */
function formatSlack(notification: LinkedNotification): object {
  const text = notification.text.replaceAll("&", "&amp;");
  const section = [...text].slice(0, MAX_SLACK_SECTION_LENGTH).join("");
  const elements = chatLinks(notification.links).map((link) => ({
    type: "mrkdwn",
    text: link.replaceAll("&", "&amp;"),
    verbatim: true,
  }));
  return {
    text,
    blocks: [
      { type: "section", text: { type: "plain_text", text: section, emoji: false } },
      ...(elements.length > 0 ? [{ type: "context", elements }] : []),
    ],
    unfurl_links: false,
    unfurl_media: false,
  };
}
