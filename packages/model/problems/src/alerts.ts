import type { AlertEvent } from "@ringwall/wire";
import { type Problem, withoutEffectsOfHold } from "./catalogue.ts";

/** An alert's event, or that of `ringwall alerts test`. */
export type EventName = AlertEvent | "test";

interface AlertType {
  readonly title: string;
  /** Receivers route by it, so it stays as released, whatever the severity of its problems. */
  readonly severity: "critical" | "warning" | "info";
  /** True if the event's subjects are workloads or services. */
  readonly listsIds?: true;
  /** The id of its only subject. */
  readonly subject?: string;
  /** True if the event has no duration, and so is never resolved. It has no row in the catalogue. */
  readonly isOneOff?: true;
}

/** How each event is presented. */
export const ALERTS: Readonly<Record<EventName, AlertType>> = {
  held: { title: "Policy delivery is held", severity: "critical", subject: "control-plane" },
  "host-degraded": { title: "Degraded", severity: "warning", listsIds: true },
  "host-offline": { title: "Offline", severity: "warning", listsIds: true },
  "drift-repaired": {
    title: "Firewall drift repaired",
    severity: "warning",
    listsIds: true,
    isOneOff: true,
  },
  "duplicate-identity": { title: "Duplicate identity", severity: "critical", listsIds: true },
  "mass-expiry": { title: "Mass expiry", severity: "critical", subject: "leases" },
  "commit-rolled-back": {
    title: "Unconfirmed commit rolled back",
    severity: "warning",
    isOneOff: true,
  },
  "store-nearly-full": { title: "Store nearly full", severity: "critical", subject: "store" },
  "certificate-expiring": { title: "Certificate expiring", severity: "warning" },
  "backup-overdue": { title: "Backup overdue", severity: "warning", subject: "backup" },
  "token-expiring": { title: "Join token expiring", severity: "warning" },
  "route-empty": { title: "Route without endpoints", severity: "critical", listsIds: true },
  "route-panicking": {
    title: "Route lacks healthy endpoints",
    severity: "warning",
    listsIds: true,
  },
  "route-fallback": { title: "Route uses a fallback", severity: "warning", listsIds: true },
  "route-share-refused": { title: "Route refuses a share", severity: "warning", listsIds: true },
  "server-unhealthy": { title: "Server unhealthy", severity: "critical" },
  "quorum-lost": { title: "Quorum lost", severity: "critical" },
  "rule-expired": { title: "Expired", severity: "info", isOneOff: true },
  test: { title: "Test notification", severity: "info", isOneOff: true },
};

/** Returns an event's name in Alertmanager and in the runbook, such as RingwallHostOffline. */
export function alertName(event: EventName): string {
  return `Ringwall${event.replace(/(?:^|-)(.)/g, (_match, letter: string) => letter.toUpperCase())}`;
}

/** Returns what an alert is about: a description of each thing, by id. Empty if it must not fire. */
export function alertSubjects(event: AlertEvent, all: readonly Problem[]): Map<string, string> {
  const problems = withoutEffectsOfHold(all).filter(({ type }) => type.alert === event);
  const { subject, listsIds } = ALERTS[event];
  if (subject === undefined || problems.length === 0) {
    const describe = listsIds ? ({ text }: Problem) => text : withRemedy;
    return new Map(problems.map((each) => [each.alertId ?? each.subject, describe(each)]));
  }
  const texts = [...Map.groupBy(problems, ({ type }) => type)].flatMap(
    ([{ summarize }, group]) => summarize?.(group.length) ?? group.map(({ text }) => text),
  );
  return new Map([[subject, texts.join("; ")]]);
}

/** A subject that has a name is a certificate, whose renewal differs by its kind. */
function withRemedy({ subject, text, remedy }: Problem): string {
  return subject === "" ? text : `${subject}: ${text}; ${remedy}`;
}
