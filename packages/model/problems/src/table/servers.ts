/** The problems of NATS, its store and its certificates. */
import { count, utcText } from "@ringwall/basics";
import { hasQuorum, type ServerReport } from "@ringwall/wire";
import type { NearExpiry } from "../facts.ts";
import { type Finding, type ProblemType, single } from "../problem-type.ts";

const DAY_MS = 86_400_000;

const QUORUM = {
  topic: "servers",
  component: "quorum",
  severity: "critical",
  command: "doctor",
} as const;

const EXPIRY = {
  topic: "certificates",
  remedy: "renew it, on every server",
  alert: "certificate-expiring",
  shownBy: "doctor",
} as const;

export const SERVER_PROBLEMS = {
  "server-fault": {
    title: "Server unhealthy",
    topic: "servers",
    component: "server",
    severity: "critical",
    find: ({ servers }) =>
      (servers?.problems ?? []).map(({ server, kind, detail, repair }) => ({
        subject: "",
        text: detail,
        remedy: repair,
        alertId: `${kind}:${server}`,
      })),
    remedy: "repair the server; the fix depends on the kind of fault",
    command: "doctor",
    alert: "server-unhealthy",
  },
  "quorum-lost": {
    ...QUORUM,
    title: "Quorum lost",
    find: ({ servers }) => quorumFinding(servers, servers?.quorum === "lost"),
    remedy: "get most servers running and connected; hosts keep their policy meanwhile",
    alert: "quorum-lost",
  },
  "quorum-unknown": {
    ...QUORUM,
    title: "Quorum unknown",
    find: ({ servers }) =>
      quorumFinding(
        servers,
        servers !== undefined && !hasQuorum(servers) && servers.quorum !== "lost",
      ),
    remedy: "start or reconnect each server that is down; hosts keep their policy meanwhile",
    runbook: "RingwallQuorumLost",
  },
  "quorum-at-risk": {
    ...QUORUM,
    title: "Quorum at risk",
    find: ({ servers }) =>
      quorumFinding(servers, servers?.quorum === "at-risk" && faultyServers(servers).length > 0),
    remedy: "repair that server before you stop another",
    alert: "server-unhealthy",
    runbook: "RingwallQuorumAtRisk",
  },
  "few-replicas": {
    title: "Too few replicas",
    topic: "servers",
    component: "quorum",
    severity: "critical",
    find: ({ servers }) =>
      quorumFinding(servers, servers?.quorum === "at-risk" && faultyServers(servers).length === 0),
    remedy: "run `ringwall topology apply`",
    command: "doctor",
    runbook: "RingwallQuorumAtRisk",
  },
  "server-unchecked": {
    title: "Server not checked",
    topic: "servers",
    severity: "critical",
    find: ({ servers }) =>
      servers?.unchecked.flatMap((part) => single(`not checked: ${part}`)) ?? [],
    remedy: "a fault there would go unnoticed; remove that cause, and check again",
    command: "doctor",
  },
  "store-full": {
    title: "Store nearly full",
    topic: "store",
    component: "room",
    severity: "critical",
    find: ({ storeWarnings }) => single(storeWarnings?.join("; ")),
    remedy: "raise the NATS storage limit: a full store accepts only quarantines and revocations",
    command: "doctor",
    alert: "store-nearly-full",
  },
  "store-refuses": {
    title: "Store refuses writes",
    topic: "store",
    severity: "critical",
    find: ({ refusedWrites }) => single(refusedWrites?.join("; ")),
    remedy:
      "make room in the store, or start a NATS server that is down; `ringwall doctor` checks both",
    command: "doctor",
    alert: "store-nearly-full",
    runbook: "RingwallStoreRefuses",
  },
  expired: {
    ...EXPIRY,
    title: "Certificate expired",
    severity: "critical",
    find: ({ expiries = [] }) => expiries.filter(({ leftMs }) => leftMs <= 0).map(expiryFinding),
  },
  expiring: {
    ...EXPIRY,
    title: "Certificate expiring",
    severity: "warning",
    find: ({ expiries = [] }) => expiries.filter(({ leftMs }) => leftMs > 0).map(expiryFinding),
  },
} as const satisfies Record<string, ProblemType>;

/** Returns the servers whose fault endangers their replicas. A wrong clock does not. */
export function faultyServers(report: ServerReport | undefined): string[] {
  return report?.problems.filter(({ kind }) => kind !== "clock").map(({ server }) => server) ?? [];
}

function quorumFinding(report: ServerReport | undefined, applies: boolean): Finding[] {
  return applies ? [{ subject: "", text: report?.summary ?? "", alertId: "quorum" }] : [];
}

function expiryFinding({ kind, name, server, atMs, leftMs, renewal }: NearExpiry): Finding {
  const where = server === undefined ? "" : ` (${server})`;
  const date = utcText(atMs) + where;
  const days = Math.floor(leftMs / DAY_MS);
  const left = days === 0 ? "less than a day" : count(days, "day");
  return {
    subject: name,
    text: leftMs <= 0 ? `expired ${date}` : `${left} left, until ${date}`,
    remedy: renewal,
    component: name,
    // An alert is sent again only when its ids change.
    alertId: kind + where + (leftMs <= 0 ? " expired" : ""),
  };
}
