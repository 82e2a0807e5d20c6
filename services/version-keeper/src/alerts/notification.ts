import { abbreviateList } from "@ringwall/basics";
import { ALERTS, type EventName } from "@ringwall/problems";

/** The things that an alert is about, such as workloads: a description of each, by id. */
export type Subjects = ReadonlyMap<string, string>;

const MAX_SUBJECTS = 20;
const MAX_IDS_IN_TEXT = 5;
const MAX_DETAIL_LENGTH = 200;

/** One message about an alert. */
export interface Notification {
  readonly environment: string;
  readonly event: EventName;
  readonly status: "firing" | "resolved";
  readonly startedMs: number;
  /** Counts the alert's notifications, from 1. */
  readonly number: number;
  readonly nowMs: number;
  readonly subjects: Subjects;
}

/** A notification as it is stored, and as the default format sends it. */
export interface NotificationBody extends Pick<Notification, "environment" | "event" | "status"> {
  readonly version: 1;
  readonly id: string;
  readonly alertId: string;
  readonly text: string;
  readonly startedAt: string;
  readonly time: string;
  readonly count: number;
  readonly subjects: readonly { readonly id: string; readonly detail: string }[];
}

/** Returns a notification's id and the JSON body that docs/reference/alerts.md describes. */
export function encodeNotification(notification: Notification): { id: string; body: string } {
  const { environment, event, status, startedMs, number, nowMs, subjects } = notification;
  const alertId = `${environment}-${event}-${startedMs.toString(36)}`;
  const id = `${alertId}-${number}`;
  const listed = [...subjects.keys()]
    .sort()
    .slice(0, MAX_SUBJECTS)
    .map((key) => ({ id: key, detail: (subjects.get(key) ?? "").slice(0, MAX_DETAIL_LENGTH) }));
  const { title, listsIds } = ALERTS[event];
  const ids = listed.map((each) => each.id);
  // A workload's detail comes from its host, so it stays out of the text that people trust.
  const about = listsIds
    ? abbreviateList(ids, MAX_IDS_IN_TEXT, subjects.size)
    : listed.map(({ detail }) => detail).join("; ");
  const summary = status === "resolved" ? `Resolved: ${event}` : `${title}: ${about}`;
  const body = JSON.stringify({
    version: 1,
    id,
    alertId,
    event,
    status,
    environment,
    // Chat tools read these characters as mentions and links.
    text: `[Ringwall ${environment}] ${summary}`.replace(/[<>@\p{Cc}]/gu, " "),
    startedAt: new Date(startedMs).toISOString(),
    time: new Date(nowMs).toISOString(),
    count: subjects.size,
    subjects: listed,
  } satisfies NotificationBody);
  return { id, body };
}
