import type { Msg, NatsConnection, Subscription } from "@nats-io/nats-core";
import { answer } from "./inbox.ts";

/** Where NATS service discovery asks. */
const PREFIX = "$SRV";

/** What a service says of itself. `name` and endpoint names match `[-\w]+`; `version` is semantic. */
interface ServiceIdentity {
  readonly name: string;
  readonly id: string;
  readonly version: string;
  readonly description: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/** One endpoint in the words of service discovery, with the count of its requests. */
export class Endpoint {
  readonly name: string;
  readonly subject: string;
  readonly queue_group: string;
  num_requests = 0;
  num_errors = 0;
  last_error = "";
  processing_time = 0;
  average_processing_time = 0;

  /** Its name is made of the subject behind `<prefix>.api.`. */
  constructor(subject: string, queue: string | undefined) {
    this.name = subject.split(".").slice(2).join("-");
    this.subject = subject;
    this.queue_group = queue ?? "";
  }

  /** A request came in. */
  requested(): void {
    this.num_requests += 1;
  }

  /** It was answered after so many milliseconds. */
  answered(tookMs: number): void {
    this.processing_time += Math.round(tookMs * 1_000_000);
    const { processing_time: sum, num_requests: requests } = this;
    this.average_processing_time = Math.round(sum / Math.max(1, requests));
  }

  /** It could not be taken. */
  failed(reason: string): void {
    this.num_errors += 1;
    this.last_error = reason;
  }
}

/**
 * Answers NATS service discovery (`$SRV.PING|INFO|STATS`, NATS ADR-32), so that standard tools find
 * and count the endpoints. The client library's own service object can't give up an endpoint
 * without ending, and endpoints of a partition come and go with its owner.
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
              // Without the permission to be discovered a service works all the same.
              if (error === null) this.#answer(verb, message);
            },
          }),
      ),
    );
  }

  /** Shows an endpoint that is served from now on. */
  add(subject: string, queue: string | undefined): Endpoint {
    const endpoint = new Endpoint(subject, queue);
    this.#endpoints.add(endpoint);
    return endpoint;
  }

  /** An endpoint is no longer served; one that was never shown is fine. */
  remove(endpoint: Endpoint | undefined): void {
    if (endpoint !== undefined) this.#endpoints.delete(endpoint);
  }

  /** No longer answers. */
  close(): void {
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
  }

  #answer(verb: string, message: Msg): void {
    const { description, ...identity } = this.#identity;
    const endpoints = [...this.#endpoints];
    const shown = endpoints.map(({ name, subject, queue_group }) => ({
      name,
      subject,
      queue_group,
    }));
    const type = `io.nats.micro.v1.${verb.toLowerCase()}_response`;
    const info = verb === "INFO" && { description, endpoints: shown };
    const stats = verb === "STATS" && { started: this.#started, endpoints };
    answer(message, JSON.stringify({ type, ...identity, ...info, ...stats }));
  }
}
