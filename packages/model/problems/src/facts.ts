import type {
  EndpointProblem,
  HistoryStatus,
  LeaseFreeze,
  OverdueBackup,
  RefusedRow,
  RouteProblems,
  ServerReport,
  ServiceStatusResponse,
  TokenRecord,
  WaitingCommit,
  WorkloadRecord,
  WorkloadStatus,
} from "@ringwall/wire";

/** What problems are found in. Each reader gives the parts that it has. */
export interface Facts {
  /** The instances that answer. */
  readonly services?: readonly ServiceStatusResponse[] | undefined;
  /** The services that are connected to NATS, but do not answer. */
  readonly unresponsive?: readonly string[] | undefined;
  /** The instances that do not answer, although NATS has a connection from them and their peers answer. */
  readonly hungInstances?:
    | readonly Pick<ServiceStatusResponse, "service" | "instance">[]
    | undefined;
  /** What the reader needs to rule out a critical problem, and could not read. */
  readonly unread?: readonly string[] | undefined;
  readonly servers?: ServerReport | undefined;
  /** One sentence for each stream that refuses writes. */
  readonly refusedWrites?: readonly string[] | undefined;
  /** Set if the store is nearly full. */
  readonly storeWarnings?: readonly string[] | undefined;
  /** The certificates and credentials that have expired, or soon will. */
  readonly expiries?: readonly NearExpiry[] | undefined;
  readonly overdueBackup?: OverdueBackup | undefined;
  readonly history?: HistoryStatus | undefined;
  readonly expiringTokens?: readonly TokenRecord[] | undefined;
  /** Why the control plane is held. */
  readonly heldReason?: string | undefined;
  readonly waiting?: WaitingCommit | undefined;
  readonly hasAlertSinks?: boolean | undefined;
  /** At least the workloads in `FAULTY_STATES`. */
  readonly agents?: readonly AgentFacts[] | undefined;
  /** The offline hosts that have a key. */
  readonly missingAgents?: readonly HostFinding[] | undefined;
  /** The hosts whose agent only writes its rules to a file, except those of the example. */
  readonly fileBackends?: readonly Omit<HostFinding, "detail">[] | undefined;
  /** The hosts whose agent is Ringwall's own, and of an unsupported release. */
  readonly unsupportedAgents?:
    | readonly { readonly id: string; readonly release: string }[]
    | undefined;
  /** The connected hosts that may be enforced, and for which a gateway says why they are behind. */
  readonly delayed?: readonly Omit<HostFinding, "isEnforced">[] | undefined;
  /** The workloads that are offline, and have not acknowledged their latest policy. */
  readonly behind?: readonly WorkloadStatus[] | undefined;
  /** At least the records of those in `behind`. Without records, any of them may be enforced. */
  readonly records?: ReadonlyMap<string, WorkloadRecord> | undefined;
  /** The workloads that stay enforced although the inventory gives them a weaker mode. */
  readonly kept?: readonly { readonly id: string; readonly keptThough: string }[] | undefined;
  /** The quarantined workloads, each with its status if a gateway has one. */
  readonly quarantines?:
    | readonly { readonly id: string; readonly status: WorkloadStatus | undefined }[]
    | undefined;
  /** The selectors that match no workload, each with the path of its document and its field. */
  readonly unmatched?:
    | readonly { readonly unit: string; readonly path: string; readonly message: string }[]
    | undefined;
  readonly freezes?: readonly LeaseFreeze[] | undefined;
  readonly kubernetes?: ClusterStatus | undefined;
  readonly routes?: RouteProblems | undefined;
  readonly annotations?: AnnotationFacts | undefined;
  readonly refusedRows?: readonly RefusedRow[] | undefined;
}

/** A workload's delivery state. A reader that lacks `cause` shows the gateway's `detail`. */
export type AgentFacts = Pick<WorkloadStatus, "workload" | "state" | "reason" | "detail"> &
  Partial<Pick<WorkloadStatus, "cause" | "host">>;

export interface HostFinding {
  readonly id: string;
  /** True if the host or one of its guests is enforced, or may be. */
  readonly isEnforced: boolean;
  readonly detail: string;
}

export interface NearExpiry {
  /** Such as `server_certificate`. */
  readonly kind: string;
  /** Such as "server certificate". */
  readonly name: string;
  /** The server that presents the certificate. */
  readonly server?: string;
  readonly atMs: number;
  /** Negative once it has expired. */
  readonly leftMs: number;
  readonly renewal: string;
}

/** The state of the Kubernetes policies that the configuration follows. */
export interface ClusterStatus {
  readonly policies: number;
  /** Why pods in scope keep their version; empty if they do not. */
  readonly heldReason: string;
  /** The first of the policies that were not translated exactly. */
  readonly problems: readonly { readonly object: string; readonly message: string }[];
  readonly problemCount: number;
}

interface AnnotationFacts {
  /** The first of the workloads whose services or annotations have a problem. */
  readonly endpointProblems: readonly EndpointProblem[];
  readonly endpointProblemCount: number;
}
