import type { Msg, NatsConnection, Subscription } from "@nats-io/nats-core";
import { respondToInbox } from "../connection/inbox.ts";

/** The subject prefix of NATS service discovery. */
const PREFIX = "$SRV";

/**
 * A service's identity in discovery responses. `name` and endpoint names must match `[-\w]+`, and
 * `version` must be a semantic version.
 */
interface ServiceIdentity {
  readonly name: string;
  readonly id: string;
  readonly version: string;
  readonly description: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/**
 * An endpoint and its request statistics, with the field names that NATS service discovery uses.
 */
export class Endpoint {
  readonly name: string;
  readonly subject: string;
  readonly queue_group: string;
  num_requests = 0;
  num_errors = 0;
  last_error = "";
  processing_time = 0;
  average_processing_time = 0;

  /** The endpoint's name is derived from the part of the subject after `<prefix>.api.`. */
  constructor(subject: string, queue: string | undefined) {
    this.name = subject.split(".").slice(2).join("-");
    this.subject = subject;
    this.queue_group = queue ?? "";
  }

  /** Counts a request. */
  countRequest(): void {
    this.num_requests += 1;
  }

  /** Records a request's processing time. The statistics are in nanoseconds. */
  recordDuration(tookMs: number): void {
    this.processing_time += Math.round(tookMs * 1_000_000);
    const { processing_time: sum, num_requests: requests } = this;
    this.average_processing_time = Math.round(sum / Math.max(1, requests));
  }

  /** Counts a request that could not be handled. */
  countError(reason: string): void {
    this.num_errors += 1;
    this.last_error = reason;
  }
}

/**
 * Answers NATS service discovery (`$SRV.PING|INFO|STATS`, NATS ADR-32), so that standard tools can
 * list the endpoints and their statistics. The client library's service API is not used because it
 * cannot remove an endpoint without stopping, and a partition's endpoints move with its ownership.
 */
export class Discovery {
  readonly #identity: ServiceIdentity;
  readonly #started = new Date().toISOString();
  readonly #endpoints = new Set<Endpoint>();
  readonly #subscriptions: Subscription[];

  constructor(nc: NatsConnection, identity: ServiceIdentity) {
    this.#identity = identity;
    const { name, id } = identity;
    this.#subscriptions = ["PING", "INFO", "STATS"].flatMap((verb) =>
      [`${PREFIX}.${verb}`, `${PREFIX}.${verb}.${name}`, `${PREFIX}.${verb}.${name}.${id}`].map(
        (subject) =>
          nc.subscribe(subject, {
            callback: (error, message) => {
              // Ignore errors: the service works without permission for the discovery subjects.
              if (error === null) this.#answer(verb, message);
            },
          }),
      ),
    );
  }

  /** Registers an endpoint. */
  add(subject: string, queue: string | undefined): Endpoint {
    const endpoint = new Endpoint(subject, queue);
    this.#endpoints.add(endpoint);
    return endpoint;
  }

  /** Unregisters an endpoint. Ignores unknown ones. */
  remove(endpoint: Endpoint | undefined): void {
    if (endpoint !== undefined) this.#endpoints.delete(endpoint);
  }

  /** Stops answering discovery requests. */
  close(): void {
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
  }

  #answer(verb: string, message: Msg): void {
    const { description, ...identity } = this.#identity;
    const endpoints = [...this.#endpoints];
    const descriptions = endpoints.map(({ name, subject, queue_group }) => ({
      name,
      subject,
      queue_group,
    }));
    const type = `io.nats.micro.v1.${verb.toLowerCase()}_response`;
    const info = verb === "INFO" && { description, endpoints: descriptions };
    const stats = verb === "STATS" && { started: this.#started, endpoints };
    respondToInbox(message, JSON.stringify({ type, ...identity, ...info, ...stats }));
  }
}
