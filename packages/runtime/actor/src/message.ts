/** Message headers. Names are case-sensitive; one value each. */
export type Headers = Readonly<Record<string, string>>;

/** A stored message. */
export interface StoredRecord {
  readonly subject: string;
  /** Sequence in the stream, from 1. */
  readonly sequence: number;
  readonly payload: Uint8Array;
  readonly headers: Headers;
  /** The time at which the message was stored, in Unix milliseconds. */
  readonly timeUnixMs: number;
  /** That time on this process's monotonic clock, found without its wall clock. Only readers set it. */
  readonly storedAtMs?: number | undefined;
}

/** The sender of a request that requires a signature, as far as the signature proves it. */
export interface Sender {
  /** Name and role from the sender's credentials; empty if the sender is not authenticated. */
  readonly name: string;
  readonly role: string;
  /** The public key that signed the request. */
  readonly key: string;
  /** The subjects that the sender may publish to; may contain wildcards. */
  readonly publish: readonly string[];
  /** Set for an author who may change only the documents within this scope. */
  readonly scope?: { readonly selector: string; readonly namespaces: readonly string[] };
  /** Why the request must be refused; absent if it may be served. */
  readonly refused?: { readonly code: string; readonly message: string };
}

/** Why an effect failed. */
export type FailureCode =
  | "fence-lost"
  | "too-large"
  | "denied"
  /** A storage limit has been reached. */
  | "full"
  | "unavailable"
  | "no-responders"
  | "timeout"
  | "not-found";

/** A message in an actor's mailbox. `start` is always the first. */
export type Message =
  | { readonly kind: "start" }
  /** The NATS connection has been re-established. Readers resume automatically. */
  | { readonly kind: "reconnected" }
  /** The process is shutting down: release slots and notify peers. */
  | { readonly kind: "stop" }
  | { readonly kind: "record"; readonly reader: string; readonly record: StoredRecord }
  | { readonly kind: "caught-up"; readonly reader: string; readonly sequence: number }
  | { readonly kind: "reader-lost"; readonly reader: string; readonly detail: string }
  /** A core NATS message for a listener. A request has `replyTo`; answer it with a reply effect. */
  | {
      readonly kind: "delivery";
      readonly listener: string;
      readonly subject: string;
      readonly payload: Uint8Array;
      readonly headers: Headers;
      readonly replyTo?: string;
      readonly trace?: string;
      /** Set for API operations that must be signed. */
      readonly sender?: Sender;
    }
  | { readonly kind: "appended"; readonly tag: string; readonly sequence: number }
  | { readonly kind: "response"; readonly tag: string; readonly payload: Uint8Array }
  | { readonly kind: "read"; readonly tag: string; readonly record: StoredRecord | undefined }
  | {
      readonly kind: "stream-info";
      readonly tag: string;
      readonly createdUnixNs: bigint;
      readonly restoredUnixMs?: number;
      readonly restoredSequence?: number;
      readonly firstSequence: number;
      readonly lastSequence: number;
      /** The stream's current size. */
      readonly size?: { readonly messages: number; readonly bytes: number };
    }
  | { readonly kind: "trimmed"; readonly tag: string }
  | {
      readonly kind: "failed";
      readonly tag: string;
      readonly effect: string;
      readonly code: FailureCode;
      readonly detail: string;
    }
  | { readonly kind: "timer"; readonly id: string }
  | { readonly kind: "again"; readonly tag: string };
