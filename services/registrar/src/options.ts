import {
  choice,
  count,
  JOURNAL_OPTIONS,
  type JournalFolder,
  ms,
  type OwnValues,
  ownOptions,
  text,
} from "@ringwall/bus";
import type { AgentSigners } from "@ringwall/keys";
import { DEFAULT_BUDGETS } from "@ringwall/kubernetes";
import type { Names } from "@ringwall/streams";

/** Default time without a heartbeat after which a workload is stale. */
export const STALE_AFTER_MS = 45_000;
/** Default time without a heartbeat after which a workload expires and stops being a peer. */
export const EXPIRE_AFTER_MS = 600_000;

const LEAST = { least: 1000 };
const BUDGET_MAX_MIB = 1_000_000;
const SCOPES = '{"<namespace>": {"services": ["<namespace>/*"], "subnets": ["10.0.0.0/8"]}}';

/** The registrar's own flags and environment variables. */
export const OWN_OPTIONS = ownOptions("RINGWALL_", {
  scopes: text("", `JSON file: ${SCOPES}`),
  staleAfterMs: ms(
    STALE_AFTER_MS,
    LEAST,
    "time without a heartbeat after which a workload is stale",
  ),
  expireAfterMs: ms(
    EXPIRE_AFTER_MS,
    LEAST,
    "time without a heartbeat after which a workload is no longer a peer",
  ),
  ...JOURNAL_OPTIONS,
  namespaceBudgetMib: count(
    DEFAULT_BUDGETS.namespaceMib,
    { least: 1, most: BUDGET_MAX_MIB },
    "agent memory that one Kubernetes namespace's network policies may need on a node",
  ),
  nodeBudgetMib: count(
    DEFAULT_BUDGETS.nodeMib,
    { least: 1, most: BUDGET_MAX_MIB },
    "agent memory that all Kubernetes network policies may need on a node",
  ),
  kubernetes: choice(
    "off",
    ["on", "off"],
    "register Kubernetes pods as workloads, using KUBECONFIG or the pod's service account",
  ),
  gatewayRoutes: choice(
    "off",
    ["on", "off"],
    "follow the Gateway API's TCPRoutes and UDPRoutes whose parent is a Service",
  ),
  httpRoutesByConnection: choice(
    "off",
    ["on", "off"],
    "follow the HTTPRoutes on a Service that have only weights; they split by connection, not by request",
  ),
  startupTaint: text(
    "",
    "key of a taint to remove from each Kubernetes node once its agent protects new pods",
  ),
});

/** Parsed values of the registrar's flags. */
export type RegistrarFlags = OwnValues<typeof OWN_OPTIONS>;

/** An enrolment scope: the services and addresses that a namespace's workloads may claim. */
export interface Scope {
  /** Service keys, or `<namespace>/*`; default: every service of the scope's own namespace. */
  readonly services?: readonly string[];
  /** Subnets that their addresses must lie in; default: any. */
  readonly subnets?: readonly string[];
}

/** Settings of a registrar. */
export interface RegistrarOptions
  extends Partial<
    Omit<
      RegistrarFlags,
      "scopes" | "revocationsDir" | "startupTaint" | "gatewayRoutes" | "httpRoutesByConnection"
    >
  > {
  /** Scopes by namespace; a namespace without one has the defaults. */
  readonly scopes?: Readonly<Record<string, Scope>>;
  /** The smallest fleet that gets snapshots. Only tests set it. */
  readonly snapshotWorkloads?: number;
}

/** The identity, settings and dependencies of a registrar. */
export interface RegistrarEnv {
  readonly names: Names;
  readonly instance: string;
  readonly environment: string;
  readonly options: RegistrarOptions;
  /** Signs the credentials of joining hosts. If absent, no host can join. */
  readonly signers?: AgentSigners;
  /** Persists revocations, keys, removals and token uses. If absent, they are kept only in memory. */
  readonly journals?: JournalFolder | undefined;
  /** Reports a mass expiry freeze in OWNERS, where the alert sender reads it. Default false. */
  readonly publishesFreeze?: boolean;
  /** Fraction of untraced registrations that start a new trace. Default 1. */
  readonly traceRatio?: number;
}
