import { fromBinary, type Message } from "@bufbuild/protobuf";
import { hasFlag, type OperationWith } from "@ringwall/keys";
import {
  type ApiError,
  CALLS,
  type CallRequest,
  type CallResponse,
  JoinRequestSchema,
  type ServiceList,
} from "@ringwall/wire";

/** Length of a key's displayed prefix, as in `ringwall token list`. */
export const KEY_PREFIX_LENGTH = 12;

/** A request's target and outcome, as recorded in AUDIT. */
export interface AuditData {
  /** The object that the request changed, or tried to change. */
  readonly target: string;
  /** The name given with `--author`, as it was sent. */
  readonly claimedAuthor?: string;
  /** Set if the request failed or was refused. */
  readonly error?: Pick<ApiError, "code" | "message">;
  /** The requester, if it is not a person: a join token, or a host that renews its key or returns. */
  readonly asked?: { readonly by: "token" | "host"; readonly key: string };
}

/**
 * Extracts the audit data from a request and its response. Returns just the target, a full `AuditData`,
 * or undefined if nothing changed.
 */
type AuditExtractor<Request, Response> = (
  request: Request,
  response: Response,
) => string | AuditData | undefined;

/** The audit data extractor of each audited operation. */
const EXTRACTORS: {
  readonly [Name in OperationWith<"audited">]: AuditExtractor<
    CallRequest<Name>,
    CallResponse<Name>
  >;
} = {
  "config.commit": (request, response) => {
    const done = extractCommitData(request, response);
    return done && { ...done, claimedAuthor: request.author };
  },
  "config.accept": ({ author }, { inputs, error }) => ({
    target: inputs === undefined ? "the present state" : `generation ${inputs.generation}`,
    claimedAuthor: author,
    ...(error && { error }),
  }),
  "config.test-alert": ({ sink }) => sink,
  "workload.report": ({ id, override }, { changed, error }) =>
    changed || error !== undefined ? `${id}${overrideText(override)}` : undefined,
  "workload.admit": ({ id, allowedServices, clearAllowedServices, override }) =>
    `${id}${servicesText(allowedServices) || (clearAllowedServices ? ", services any" : "")}${overrideText(override)}`,
  "workload.deregister": ({ id, override }) => `${id}${overrideText(override)}`,
  "agent.revoke": ({ id }) => id,
  "lease.lift": ({ reason }) => reason,
  "token.create": ({ token }) =>
    `${token?.key.slice(0, KEY_PREFIX_LENGTH)} for ${token?.ids.join(" ") ?? ""}${servicesText(token?.allowedServices)}${token?.replaces ? ", replaces" : ""}${token?.disposable ? ", disposable" : ""}`,
  "token.revoke": ({ key }) => key,
  "agent.join": ({ request }, { error }) => {
    const join = fromBinary(JoinRequestSchema, request);
    const target = join.workloads.join(" ");
    const isHost = join.renews || join.credential !== "";
    const asked = { by: isHost ? "host" : "token", key: join.token } as const;
    return { target, asked, ...(error === undefined ? {} : { error }) };
  },
};

/** Returns the audit data of an answered request, or undefined if there is none. */
export function extractAuditData(
  name: string,
  request: Uint8Array,
  answer: Uint8Array,
): AuditData | undefined {
  if (!hasFlag(name, "audited")) return undefined;
  const read = EXTRACTORS[name] as AuditExtractor<Message, Message>; // Its types are those in CALLS[name].
  try {
    const response = fromBinary(CALLS[name].response, answer);
    const said = read(fromBinary(CALLS[name].request, request), response);
    const { error } = response as { readonly error?: ApiError };
    return typeof said === "string" ? { target: said, ...(error && { error }) } : said;
  } catch {
    // The service could not decode the request either, and has answered with an error.
    return { target: "", error: { code: "invalid", message: "the request can't be read" } };
  }
}

function servicesText(list: ServiceList | undefined): string {
  return list === undefined ? "" : `, services ${list.patterns.join(" ") || "none"}`;
}

function overrideText(reason: string | undefined): string {
  return reason ? `, override: ${reason}` : "";
}

function extractCommitData(
  { dryRun, puts, deletes, weakens }: CallRequest<"config.commit">,
  { result }: CallResponse<"config.commit">,
): AuditData | undefined {
  const paths = [...puts, ...deletes].map(({ path }) => path);
  const target = [...paths, ...weakens].slice(0, 3).join(" ");
  switch (result.case) {
    case "accepted": {
      const { unchanged, inputs } = result.value;
      const isStored = !unchanged && !dryRun;
      return isStored ? { target: `commit ${inputs?.configSequence ?? 0n}` } : undefined;
    }
    case "error":
      return { target, error: result.value };
    case "rejected": {
      const [first] = result.value.findings;
      return { target, error: { code: "invalid", message: first?.message ?? "" } };
    }
    default:
      return { target, error: { code: "conflict", message: "another commit was made first" } };
  }
}
