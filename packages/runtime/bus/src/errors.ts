import { JetStreamApiCodes, JetStreamApiError } from "@nats-io/jetstream";
import { PermissionViolationError } from "@nats-io/nats-core";
import { RingwallError } from "@ringwall/basics";

/** The codes of BusError. */
export type BusErrorCode =
  | "invalid-option"
  | "unreachable"
  | "denied"
  | "partitions-mismatch"
  | "server-too-old"
  | "topology"
  | "copy-refused"
  | "port-in-use"
  | "no-responders"
  | "timeout"
  | "closed";

/** A failure to connect to NATS, call an operation or start a service. */
export class BusError extends RingwallError<BusErrorCode> {
  override readonly name = "BusError";
}

/** Streams are missing, and this service may not create them. */
export class MissingStreamsError extends BusError {
  constructor(streams: readonly string[]) {
    super(
      "topology",
      `waiting for the version-keeper, which creates streams: ${streams.join(", ")}`,
    );
  }
}

/** A restore is running or was interrupted, so the streams must not be used. */
export class UnfinishedRestoreError extends BusError {
  constructor() {
    super("topology", "a restore is unfinished; if it was interrupted, run it again");
  }
}

/** True if the error is the server's "stream not found". */
export function isStreamNotFound(error: unknown): boolean {
  return error instanceof JetStreamApiError && error.code === JetStreamApiCodes.StreamNotFound;
}

/** True if the error, or its cause, is a NATS permission violation. */
export function isDenied(error: unknown): boolean {
  return (
    error instanceof PermissionViolationError ||
    (error instanceof Error && error.cause instanceof PermissionViolationError)
  );
}
