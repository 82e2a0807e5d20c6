import type { ChangeQueries } from "./changes.ts";
import type { ProgressAnswer, SummaryAnswer } from "./dashboard.ts";
import type { ExplainQueries } from "./explain.ts";
import type { FlowQueries } from "./flows.ts";
import type { CellAnswer, FlowsAnswer, MatrixAnswer } from "./matrix.ts";
import type { OverviewAnswer } from "./overview.ts";
import type { ServiceAnswer, ServicesAnswer } from "./services.ts";
import type { WorkloadAnswer, WorkloadsAnswer } from "./workloads.ts";

/** Status of the page's connection to the control plane. */
export interface LinkAnswer {
  readonly state: "connecting" | "live" | "nats-down" | "gone" | "refused";
  /** The command that started the console, shown so that the user can restart it. */
  readonly command: string;
  /** Prefix for copied commands, including the flags that select this control plane. */
  readonly ringwall: string;
  /** The signed-in user and their role. Empty on a console without sign-in. */
  readonly user: string;
  readonly role: "" | "viewer" | "observer";
  /** Time of the latest response, in Unix milliseconds. 0 before the first. */
  readonly heardUnixMs: number;
  /** The services that are known to have no responding instance, each with the time of its last answer. */
  readonly downServices: readonly { readonly name: string; readonly heardUnixMs: number }[];
  /** Sentences about faulty NATS servers and the quorum. Empty if none is known. */
  readonly serverProblems: readonly string[];
  /** What to do instead of `acceptCommand` while a server is faulty; otherwise empty. */
  readonly holdAdvice: string;
  /** Why the control plane is held. Empty if it is not held or that is unknown. */
  readonly held: string;
  /** CLI arguments, without `ringwall`, that accept a held control plane's current state. */
  readonly acceptCommand: string;
  readonly environment: string;
  /** Message about a commit that is awaiting confirmation. */
  readonly waiting: string;
}

/** All queries that the page can send to the worker, with their parameter and answer types. */
export interface Queries extends ChangeQueries, ExplainQueries, FlowQueries {
  readonly link: { readonly ask: Record<string, never>; readonly answer: LinkAnswer };
  readonly now: { readonly ask: Record<string, never>; readonly answer: OverviewAnswer };
  /** `by` is the label key that names an application; empty for the default. */
  readonly progress: { readonly ask: { readonly by: string }; readonly answer: ProgressAnswer };
  readonly summary: {
    /** The page changes `round` to fetch a new summary. */
    readonly ask: { readonly by: string; readonly round: number };
    readonly answer: SummaryAnswer;
  };
  /** True if the fleet includes the example's agents, which filter no packets. */
  readonly example: { readonly ask: Record<string, never>; readonly answer: boolean };
  /** True if the recorded flows include sample data. */
  readonly sample: { readonly ask: Record<string, never>; readonly answer: boolean };
  readonly workloads: {
    /** `from` is the index of the first row to return. */
    readonly ask: { readonly filter: string; readonly from: number; readonly count: number };
    readonly answer: WorkloadsAnswer;
  };
  readonly workload: { readonly ask: { readonly id: string }; readonly answer: WorkloadAnswer };
  readonly matrix: { readonly ask: MatrixParams; readonly answer: MatrixAnswer };
  readonly cell: {
    /** Keys of a row and a column. */
    readonly ask: MatrixParams & { readonly from: string; readonly to: string };
    readonly answer: CellAnswer;
  };
  /** Observed flows for a matrix grouped by a label key. An empty `by` fetches nothing. */
  readonly seen: { readonly ask: MatrixParams; readonly answer: FlowsAnswer };
  readonly services: { readonly ask: { readonly filter: string }; readonly answer: ServicesAnswer };
  readonly service: { readonly ask: { readonly service: string }; readonly answer: ServiceAnswer };
}

/** Parameters of a matrix query. */
export interface MatrixParams {
  /** Label key; `id` for single workloads. */
  readonly by: string;
  /** Filters for sources and destinations. Empty matches all workloads. */
  readonly callers: string;
  readonly called: string;
  /** The map keeps environments apart, and has more groups than a table can show. */
  readonly isMap?: boolean;
}

/** Returns a key that identifies a matrix query. */
export function matrixKey({ by, callers, called, isMap = false }: MatrixParams): string {
  return JSON.stringify([by, callers, called, isMap]);
}

export type QueryName = keyof Queries;

/** Why a query failed. The page shows it in place of the answer. */
export interface Problem {
  /**
   * `downServices`: a service is unreachable. `denied`: the role lacks permission. `wrong`: the query is
   * invalid or failed.
   */
  readonly kind: "unavailable" | "denied" | "wrong" | "too-large";
  readonly message: string;
  /** The message without its prefix, if it has one. */
  readonly reason?: string;
  readonly hint: string;
}

/** Page to worker. */
export type ToWorker =
  | { readonly do: "ask"; readonly id: number; readonly name: QueryName; readonly ask: unknown }
  | { readonly do: "end"; readonly id: number };

/** Worker to page. */
export type FromWorker =
  | { readonly id: number; readonly answer: unknown }
  | { readonly id: number; readonly problem: Problem };
