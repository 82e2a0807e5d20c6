import { repeatOnTick, type Sender } from "@ringwall/actor";
import { DONE, failure, messageOf, type Result } from "@ringwall/basics";
import { ACCOUNT_LOOKUP, RequestAuthenticator, readToken, requiresSignature } from "@ringwall/keys";
import type { Bus } from "../connection/connect.ts";
import type { ClockCheck } from "../service/clock-check.ts";

/**
 * How long the account's signing keys and revocations are cached. This bounds the time for which a
 * revoked person's signature is still accepted.
 */
const CACHE_TTL_MS = 2000;
const LOOKUP_MS = 3000;
const POLL_INTERVAL_MS = 1000;

/** A received request whose signature has not been verified yet. */
interface SignedRequest {
  readonly subject: string;
  readonly payload: Uint8Array;
  /** The `Rw-Auth` header; empty if there is none. */
  readonly auth: string;
}

/**
 * Verifies the signatures on operators' requests. The valid signers come from the account JWT on
 * the NATS servers, which authenticate the same people. Fails closed: if that lookup fails, every
 * signature is refused. If a restore gives the servers an older account, the revocations of the
 * newest account seen still apply.
 */
export class SenderVerifier {
  readonly #bus: Bus;
  readonly #operations: string;
  readonly #clock: ClockCheck | undefined;
  #senders: RequestAuthenticator | undefined;
  #newest: { readonly senders: RequestAuthenticator; readonly issuedS: number } | undefined;
  #stopPoller: (() => void) | undefined;
  #fetchedMs = Number.NEGATIVE_INFINITY;
  #fetching: Promise<Result> | undefined;

  constructor(bus: Bus, clock?: ClockCheck) {
    this.#clock = clock;
    this.#bus = bus;
    this.#operations = `${bus.names.prefix}.api.`;
  }

  /** True if requests on this subject must be signed. */
  requiresSignature(subject: string): boolean {
    return (
      subject.startsWith(this.#operations) &&
      requiresSignature(subject.slice(this.#operations.length))
    );
  }

  /** Polls the account, so that a revocation is seen even if no signed request follows it. */
  startPolling(): void {
    this.#stopPoller ??= repeatOnTick(POLL_INTERVAL_MS, () => {
      if (this.#bus.nc.isClosed()) this.stopPolling();
      else if (this.#bus.connected) void this.#fetchAccount();
    });
  }

  stopPolling(): void {
    this.#stopPoller?.();
    this.#stopPoller = undefined;
  }

  /**
   * Verifies a request and calls `found` with its sender. Callbacks run in the order of the calls.
   */
  check(request: SignedRequest, found: (sender: Sender) => void): void {
    if (this.#fetching === undefined && performance.now() - this.#fetchedMs <= CACHE_TTL_MS) {
      found(this.#senderOf(request, DONE));
      return;
    }
    this.#fetching ??= this.#fetchAccount().finally(() => {
      this.#fetching = undefined;
    });
    void this.#fetching.then((fetched) => found(this.#senderOf(request, fetched)));
  }

  #senderOf({ subject, payload, auth }: SignedRequest, fetched: Result): Sender {
    if (this.#senders !== undefined && fetched.ok) {
      const request = { subject, payload, atMs: this.#clock?.nowMs() ?? Date.now() };
      const sender = this.#senders.authenticate(auth, request, this.#clock?.name);
      const newest = this.#newest?.senders ?? this.#senders;
      if (sender.refused !== undefined || newest === this.#senders) return sender;
      const { refused } = newest.authenticate(auth, request);
      return refused === undefined ? sender : { ...sender, refused };
    }
    const reason = fetched.ok ? "no account is known" : fetched.reason;
    const message = `cannot get the authorized signers from NATS: ${reason}; ask an admin to run ringwall keys apply`;
    return { name: "", role: "", key: "", publish: [], refused: { code: "unavailable", message } };
  }

  /** Fetches the account JWT from the servers. */
  async #fetchAccount(): Promise<Result> {
    // If this process stalls meanwhile, the answer is as old as the request.
    const askedMs = performance.now();
    try {
      const { data } = await this.#bus.nc.request(ACCOUNT_LOOKUP, "", { timeout: LOOKUP_MS });
      const token = Buffer.from(data).toString();
      if (token !== this.#senders?.token) {
        this.#senders = new RequestAuthenticator(token, Date.now());
        const issuedS = readToken(token, 0).iat;
        if (issuedS >= (this.#newest?.issuedS ?? 0))
          this.#newest = { senders: this.#senders, issuedS };
      }
      this.#fetchedMs = askedMs;
      return DONE;
    } catch (error) {
      return failure(messageOf(error));
    }
  }
}
