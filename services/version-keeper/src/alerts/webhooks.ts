import { pause, type Task } from "@ringwall/actor";
import type { Failure, Success } from "@ringwall/basics";

const POLL_INTERVAL_MS = 25;

export type WebhookResult = Success<void> | WebhookFailure;

/** A failed request to a sink. Its reason never contains a URL, or any part of a secret or of the response. */
export interface WebhookFailure extends Failure {
  /** True if the sink refused this particular body, so that a retry is pointless. */
  readonly isFinal?: boolean;
  /** How long the sink asked the sender to wait before the next request. */
  readonly retryAfterMs?: number;
}

/** The HTTP client for alerts. `url` is from `encodeDestination`. The promises never reject. */
export interface Webhooks {
  /** Checks that the server's settings allow posting to the URL. Sends nothing. */
  check(url: string): Promise<WebhookResult>;
  /** Posts a stored notification in the destination's format. */
  post(url: string, body: string): Promise<WebhookResult>;
}

/** Suspends a task until a request has ended. It polls, because only messages resume a task. */
export function* resultOf(request: Promise<WebhookResult>): Task<WebhookResult> {
  let result: WebhookResult | undefined;
  void request.then((value) => {
    result = value;
  });
  while (result === undefined) yield* pause(POLL_INTERVAL_MS);
  return result;
}
