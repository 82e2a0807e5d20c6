/** The problems of the control plane's services, commits and alerts. */
import { count, sanitizeControlCharacters, utcText } from "@ringwall/basics";
import {
  type AlertSinkStatus,
  type AlertStatus,
  type ServerReport,
  type ServiceStatusResponse,
  unsupportedServiceText,
  type WaitingCommit,
} from "@ringwall/wire";
import type { Facts } from "../facts.ts";
import { type Finding, type ProblemType, single } from "../problem-type.ts";
import { faultyServers } from "./servers.ts";

/** The services that a control plane cannot work without. */
export const NEEDED_SERVICES = [
  "version-keeper",
  "registrar",
  "renderer",
  "agent-gateway",
] as const;

/** The problem of a configuration that has sinks, while no instance reports on them. */
export const NO_ALERT_SENDER =
  "no version-keeper is sending alerts, so the firing ones are unknown";

const SERVICE = {
  topic: "services",
  severity: "critical",
  command: "doctor",
} as const;

const UNRESPONSIVE = "connected, but no instance answers in time";
const OVERLOADED = "see whether its machine is overloaded or its process is stopped";

export const SERVICE_PROBLEMS = {
  held: {
    title: "Control plane held",
    topic: "configuration",
    severity: "critical",
    find: ({ heldReason, servers }) => {
      const remedy = adviceForHold(servers);
      return single(heldReason && `held: ${heldReason}`, remedy === undefined ? {} : { remedy });
    },
    remedy: "restore a backup, or run `ringwall accept-state --expect-commits N`",
    command: "doctor",
    alert: "held",
  },
  "service-down": {
    ...SERVICE,
    title: "Service down",
    find: ({ services, unresponsive = [] }) =>
      (services ? findDownServices(services) : [])
        .filter((name) => !unresponsive.includes(name))
        .map((name) => ({
          ...ofService(name, "no instance answers"),
          remedy: `start the ${name}, or restart it if it hangs`,
        })),
    remedy: "read its log, and start it",
    runbook: "RingwallServiceDown",
  },
  "service-unresponsive": {
    ...SERVICE,
    title: "Service unresponsive",
    find: ({ unresponsive = [] }) =>
      unresponsive.filter(isNeeded).map((name) => ofService(name, UNRESPONSIVE)),
    remedy: OVERLOADED,
    runbook: "RingwallOverloaded",
  },
  "service-unready": {
    ...SERVICE,
    title: "Service not ready",
    find: (facts) => unreadyInstances(facts, false),
    remedy: "see the service's /readyz endpoint and its log",
    runbook: "RingwallNotReady",
    followsHold: true,
  },
  "instance-unready": {
    ...SERVICE,
    title: "Instance not ready",
    find: (facts) => [...unreadyInstances(facts, true), ...hungInstances(facts, true)],
    remedy: "see its /readyz endpoint; the service's other instances handle requests meanwhile",
    runbook: "RingwallNotReady",
    followsHold: true,
  },
  "unsupported-service": {
    ...SERVICE,
    title: "Unsupported service",
    find: ({ services = [] }) =>
      services.flatMap((status) => {
        const { service, instance } = status;
        const text = unsupportedServiceText(status);
        return text ? { subject: `${service} ${instance}`, text, component: service } : [];
      }),
    remedy: "finish the upgrade; the CLI writes nothing until then",
    runbook: "A release is not supported",
  },
  "flows-unresponsive": {
    title: "Flows not recorded",
    topic: "services",
    severity: "warning",
    find: (facts) => [
      ...(facts.unresponsive ?? [])
        .filter((name) => !isNeeded(name))
        .map((name) => ofService(name, UNRESPONSIVE)),
      ...hungInstances(facts, false),
    ],
    remedy: OVERLOADED,
    command: "doctor",
    runbook: "RingwallOverloaded",
  },
  unread: {
    title: "Not checked",
    topic: "not checked",
    severity: "critical",
    find: ({ unread = [] }) => unread.flatMap((text) => single(text)),
    remedy:
      "a fault there would go unnoticed; check again, and read the services' logs if this lasts",
    command: "doctor",
  },
  environments: {
    title: "Mixed environments",
    topic: "environment",
    severity: "critical",
    find: ({ services = [] }) => {
      const names = [...new Set(services.map(({ environment }) => environment))].sort();
      return single(names.length > 1 ? `the services run in ${names.join(", ")}` : "");
    },
    remedy: "start every service with the same --env",
    command: "status",
  },
  journals: {
    title: "Journal not kept",
    topic: "journals",
    severity: "warning",
    find: ({ services = [] }) =>
      services.flatMap(({ service, journalProblem }) =>
        single(
          journalProblem && `a restore may undo quarantines or revocations: ${journalProblem}`,
          {
            remedy: `give the ${service} a writable RINGWALL_REVOCATIONS_DIR, and see its log`,
          },
        ),
      ),
    remedy: "give the service a writable RINGWALL_REVOCATIONS_DIR",
    command: "doctor",
  },
  "events-lost": {
    title: "Events lost",
    topic: "events",
    severity: "warning",
    find: ({ services = [] }) =>
      services.flatMap(({ service, instance, lostEvents: lost }) =>
        lost === undefined
          ? []
          : {
              subject: `${service} ${instance}`,
              text: `lost ${count(Number(lost.count), "event")}, the last at ${utcText(lost.lastUnixMs)}`,
              details: [sanitizeControlCharacters(lost.cause)],
            },
      ),
    remedy: "make the collector accept logs, or set OTEL_LOGS_EXPORTER=none",
    command: "doctor",
    runbook: "RingwallEventsLost",
  },
  alert: {
    title: "Alert",
    topic: "alerts",
    // Its cause has a row of its own, which may be only a warning.
    severity: "warning",
    find: (facts) => alertsOf(facts)?.firing.map((subject) => ({ subject, text: "firing" })) ?? [],
    remedy: "see its section in the runbook; it is resolved some time after its cause has ended",
    command: "status",
  },
  "alert-delivery": {
    title: "Alerts not sent",
    topic: "alerts",
    severity: "critical",
    find: alertDeliveryFindings,
    remedy: "fix the cause, and check the sink with `ringwall alerts test SINK`",
    command: "status",
  },
  waiting: {
    title: "Awaiting confirmation",
    topic: "confirmation",
    severity: "warning",
    find: ({ waiting }) => single(waitingText(waiting)),
    remedy: "keep it with `ringwall confirm`, or undo it with `ringwall confirm --reject`",
    command: "confirm",
  },
} as const satisfies Record<string, ProblemType>;

/** Returns the needed services of which no instance is among `services`. */
export function findDownServices(services: readonly ServiceStatusResponse[]): string[] {
  return NEEDED_SERVICES.filter((name) => services.every(({ service }) => service !== name));
}

/**
 * Returns what to do about a held control plane if a faulty server may be the cause. A restore or
 * `accept-state` would then give up commits that the other servers still have.
 */
export function adviceForHold(report: ServerReport | undefined): string | undefined {
  const faulty = faultyServers(report);
  if (faulty.length === 0) return undefined;
  return `repair ${faulty.join(" and ")} first, and restart services that stay held; a restore or accept-state could give up commits`;
}

/** Describes the commit that awaits confirmation; empty if there is none. */
export function waitingText(waiting: WaitingCommit | undefined): string {
  if (waiting?.commit === undefined) return "";
  const { inputs, author, confirmByUnixMs } = waiting.commit;
  const commit = `commit ${inputs?.configSequence ?? 0n} by ${sanitizeControlCharacters(author)}`;
  if (waiting.suspended)
    return `${commit} was restored from a backup and may have been confirmed since, so it is not rolled back`;
  return waiting.problem === ""
    ? `${commit} will be rolled back at ${utcText(confirmByUnixMs)} unless it is confirmed`
    : `${commit} was not confirmed, and cannot be rolled back: ${sanitizeControlCharacters(waiting.problem)}`;
}

/** Describes a sink's deliveries. */
export function sinkText({ problem, deliveredUnixMs, queued, dropped }: AlertSinkStatus): string {
  const delivered =
    deliveredUnixMs === 0n ? "nothing sent yet" : `last delivery ${utcText(deliveredUnixMs)}`;
  return [
    problem === "" ? delivered : "failing",
    ...(queued === 0 ? [] : [`${count(queued, "notification")} waiting`]),
    ...(dropped === 0 ? [] : [`${dropped} dropped`]),
  ].join(", ");
}

function isNeeded(service: string): boolean {
  return NEEDED_SERVICES.some((name) => name === service);
}

function ofService(name: string, text: string): Finding {
  return { subject: name, text, component: name };
}

function unreadyInstances({ services = [] }: Facts, hasReadyOne: boolean): Finding[] {
  const served = new Set(services.filter(({ ready }) => ready).map(({ service }) => service));
  return services
    .filter(({ service, ready }) => !ready && served.has(service) === hasReadyOne)
    .map(({ service, instance, reason }) => ({
      subject: `${service} ${instance}`,
      text: `not ready: ${reason}`,
      component: service,
    }));
}

function hungInstances(facts: Facts, areNeeded: boolean): Finding[] {
  return (facts.hungInstances ?? [])
    .filter(({ service }) => isNeeded(service) === areNeeded)
    .map(({ service, instance }) => ({
      subject: `${service} ${instance}`,
      text: "connected, but does not answer in time",
      remedy: OVERLOADED,
      component: service,
    }));
}

function alertsOf({ services }: Facts): AlertStatus | undefined {
  return services?.find(({ alerts }) => alerts !== undefined)?.alerts;
}

function alertDeliveryFindings(facts: Facts): Finding[] {
  const alerts = alertsOf(facts);
  if (alerts === undefined) {
    const lacksSender = facts.hasAlertSinks === true && facts.services !== undefined;
    return single(lacksSender ? NO_ALERT_SENDER : "", { remedy: "see the version-keepers' logs" });
  }
  const failing = alerts.sinks.filter(({ problem }) => problem !== "");
  return [
    ...single(alerts.problem, { remedy: "see the version-keeper's log" }),
    ...failing.map((sink) => ({
      subject: sink.name,
      text: sinkText(sink),
      details: [sink.problem],
      remedy: `fix that, and check it with \`ringwall alerts test ${sink.name}\``,
    })),
  ];
}
