import type { Annotations } from "./annotations.ts";
import { type CheckTexts, checkTexts } from "./check-options.ts";
import { EndpointError } from "./errors.ts";
import { readPort } from "./numbers.ts";

/** How the agent probes the service: `tcp[:<port>]`, `http:[<port>]/<path>` or `https:[<port>]/<path>`. */
export const CHECK_ANNOTATION = "endpoint.ringwall.io/check";

/** An agent probes at most this many of a workload's addresses. The others count as failing. */
export const MAX_CHECKED_ADDRESSES = 16;

/** An agent runs at most this many checks for one workload. Further services count as failing. */
export const MAX_CHECKED_SERVICES = 32;

const MAX_PATH_LENGTH = 256;
const TCP_CHECK = /^tcp(?::(\d+))?$/;
/** A path and query in printable ASCII. Two slashes would begin a host name, and `#` a fragment. */
const HTTP_CHECK = /^(https?):(\d+)?(\/(?!\/)[!"$-~]*)$/;

/** A health check. It has no address, because it always goes to the workload itself. */
export type HealthCheck = (
  | ({ readonly kind: "tcp" } & CheckTexts)
  | { readonly kind: "http" | "https"; readonly path: string }
) & {
  /** Absent if the check uses the primary port. */
  readonly port?: number;
};

/**
 * Returns the health check, or undefined if the annotation is absent.
 *
 * Throws EndpointError `check`.
 */
export function healthCheck(annotations: Annotations): HealthCheck | undefined {
  const text = annotations?.[CHECK_ANNOTATION];
  if (text === undefined) return undefined;
  const invalid = (hint: string) => new EndpointError("check", CHECK_ANNOTATION, text, hint);
  const ownPort = (digits: string | undefined) => {
    if (digits === undefined) return {};
    const port = readPort(digits);
    if (!port) throw invalid("write a port from 1 to 65535");
    return { port };
  };
  const tcp = TCP_CHECK.exec(text);
  if (tcp !== null) return { kind: "tcp", ...ownPort(tcp[1]), ...checkTexts(annotations, "tcp") };
  const [, scheme, digits, path] = HTTP_CHECK.exec(text) ?? [];
  if (path === undefined) {
    throw invalid(
      "write tcp, tcp:8008, http:/healthz or https:8008/healthz, without a host or spaces",
    );
  }
  if (path.length > MAX_PATH_LENGTH)
    throw invalid(`the path may have at most ${MAX_PATH_LENGTH} characters`);
  const kind = scheme === "https" ? "https" : "http";
  return { kind, path, ...ownPort(digits), ...checkTexts(annotations, kind) };
}
