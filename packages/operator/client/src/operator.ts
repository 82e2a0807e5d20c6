import { OperatorError, type OperatorErrorCode, type OperatorErrorDetails } from "@ringwall/basics";
import type {
  ApiError,
  CallName,
  CallRequestInit,
  CallResponse,
  WatchFrame,
  WatchName,
} from "@ringwall/wire";

/** Options of one call. */
export interface CallOptions {
  /** Partition for verbs that are answered by a partition's owner. */
  readonly partition?: number;
  /** Request timeout in milliseconds. Default: 5,000. */
  readonly timeoutMs?: number;
  /** W3C `traceparent` of the trace that this call belongs to. */
  readonly trace?: string;
  /** If true, a failed call is not repeated. */
  readonly once?: boolean;
}

/** A client of the control plane's operator API, independent of the transport. */
export interface Operator extends AsyncDisposable {
  /** Returns the Unix time, by which answers tell the rules that have ended. */
  nowMs(): number;
  /**
   * Calls `<prefix>.api.<noun>.<verb>` and returns the response. Throws OperatorError `transport`.
   */
  call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>>;
  /** Calls every service instance and returns the responses that arrive within `waitMs`. */
  callAll<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    waitMs: number,
  ): Promise<CallResponse<Name>[]>;
  /**
   * Subscribes to a streaming verb until `signal` aborts. A broken stream is reopened, which shows
   * as another `endOfSnapshot` frame. `body` builds the request from the inbox that will receive
   * the frames.
   */
  follow<Name extends WatchName>(
    verb: Name,
    body: (inbox: string) => CallRequestInit<Name>,
    signal: AbortSignal,
  ): AsyncGenerator<WatchFrame, void, void>;
}

const EXIT_OF_API: Readonly<Record<string, OperatorErrorCode>> = {
  held: "refused",
  not_found: "refused",
  invalid: "invalid",
  conflict: "refused",
  too_large: "invalid",
  unavailable: "transport",
  wrong_environment: "refused",
  refused: "refused",
  denied: "denied",
  unsigned: "denied",
  "stale-request": "denied",
};

const HINT_OF_API: Readonly<Record<string, string>> = {
  held: "restore the missing stream, or accept the current state: ringwall accept-state --expect-commits N",
  unavailable: "`ringwall status` shows which service is missing",
  wrong_environment: "set --env or RINGWALL_ENVIRONMENT to the control plane's environment",
};

/** Hints for `not_found` errors, by API verb. */
const HINT_OF_MISSING: Readonly<Record<string, string>> = {
  "policy.get":
    "`ringwall get workloads` lists the workloads, `ringwall history ID` the versions of one",
  "policy.history": "`ringwall get workloads` lists the workloads",
  "workload.deregister": "`ringwall get workloads` lists the workloads",
  "config.tree": "`ringwall history` lists the commits",
  "config.trace": "`ringwall history` lists the commits",
  "service.get": "`ringwall get endpoints` lists the services",
  "lease.lift": "`ringwall leases show` lists the frozen leases",
};

function hintOf(verb: string, error: ApiError): string | undefined {
  const { code } = error;
  if (code === "not_found") return HINT_OF_MISSING[verb];
  return error.isStoreFull
    ? "raise the storage limit of NATS; `ringwall doctor` shows which limit is reached"
    : HINT_OF_API[code];
}

/** Converts an API error to an OperatorError with the matching code and hint. */
export function apiFailure(
  verb: string,
  error: ApiError,
  data: OperatorErrorDetails["data"] = {},
): OperatorError {
  const hint = hintOf(verb, error);
  return new OperatorError(EXIT_OF_API[error.code] ?? "refused", `${verb}: ${error.message}`, {
    ...(hint === undefined ? {} : { hint }),
    data: { api: { verb, code: error.code }, ...data },
  });
}

/** Returns the response, or throws the API error that it contains. */
export function unwrapResponse<Answer extends { readonly error?: ApiError | undefined }>(
  verb: string,
  answer: Answer,
): Answer {
  if (answer.error !== undefined) throw apiFailure(verb, answer.error);
  return answer;
}
