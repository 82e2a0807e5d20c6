/** An agent's view of the bus. It uses core NATS messages only and has no access to streams. */
export interface AgentTransport {
  /**
   * Publishes at most once, with a traceparent if given. A disconnected transport may drop the
   * message. Calls `failed` with the error if the message can't be sent at all.
   */
  publish(
    subject: string,
    payload: Uint8Array,
    trace: string | undefined,
    failed: (thrown: unknown) => void,
  ): void;
  /** Publishes buffered messages immediately. Call it before the connection closes. */
  flush(): void;
  /** Calls `take` with each message and its traceparent. Returns a function that unsubscribes. */
  subscribe(subject: string, take: (payload: Uint8Array, trace?: string) => void): () => void;
  /** Registers a callback for each reconnection. */
  onReconnect(call: () => void): void;
}

/** The part of a NATS core connection that the transport uses. */
export interface CoreConnection<Headers extends CoreHeaders> {
  publish(subject: string, payload: Uint8Array, options?: { headers?: Headers }): void;
  subscribe(
    subject: string,
    options: { callback: (error: Error | null, message: CoreMessage) => void },
  ): { unsubscribe(): void };
  status(): AsyncIterable<{ readonly type: string }>;
  isClosed(): boolean;
}

/** The part of a message's headers that the transport reads. */
export interface CoreHeaders {
  get(name: string): string;
}

/** The part of a core message that the transport reads. */
export interface CoreMessage {
  readonly data: Uint8Array;
  readonly headers?: CoreHeaders | undefined;
}

const TRACE_HEADER = "traceparent";

/**
 * Creates a transport over a NATS connection, which any number of agents can share. Messages
 * published in one event loop turn are batched into one write, and so into one TLS record. `traced`
 * creates the headers for a traced message. Without it, no headers are sent.
 */
export function natsTransport<Headers extends CoreHeaders>(
  connection: CoreConnection<Headers>,
  traced?: (trace: string) => Headers | undefined,
): AgentTransport {
  const onReconnect: (() => void)[] = [];
  void watchReconnects(connection, () => {
    for (const call of onReconnect) call();
  });
  let buffered: (() => void)[] = [];
  const flush = () => {
    const messages = buffered;
    buffered = [];
    for (const publish of messages) publish();
  };
  return {
    publish: (subject, payload, trace, failed) => {
      const publish = () => {
        if (connection.isClosed()) return;
        try {
          const headers = trace === undefined ? undefined : traced?.(trace);
          connection.publish(subject, payload, headers === undefined ? {} : { headers });
        } catch (thrown) {
          failed(thrown);
        }
      };
      if (buffered.push(publish) === 1) setImmediate(flush);
    },
    flush,
    subscribe: (subject, take) => {
      const subscription = connection.subscribe(subject, {
        callback: (error, message) => {
          if (error === null) take(message.data, message.headers?.get(TRACE_HEADER) || undefined);
        },
      });
      return () => subscription.unsubscribe();
    },
    onReconnect: (call) => {
      onReconnect.push(call);
    },
  };
}

async function watchReconnects(
  connection: Pick<CoreConnection<CoreHeaders>, "status">,
  onReconnect: () => void,
): Promise<void> {
  for await (const status of connection.status()) {
    if (status.type === "reconnect") onReconnect();
  }
}
