/** The default prefix of all stream names and subjects. */
export const DEFAULT_PREFIX = "rw";

/** The NATS header that carries the sender's identity and signature on a request. */
export const AUTH_HEADER = "Rw-Auth";

const PREFIX = /^[a-z][a-z0-9-]{0,15}$/;

/** The subjects of an agent's session. */
export interface AgentSubjects {
  /** The agent publishes its Hello here. */
  readonly hello: string;
  /** The agent subscribes here. */
  readonly down: string;
  /** The agent publishes every other message here, to the gateway that the HelloAck names. */
  readonly up: (gateway: string) => string;
}

/** The NATS subjects that the clients and agents of one control plane use. */
export interface Subjects {
  readonly prefix: string;
  /** `<prefix>.api.<noun>.<verb>[.<partition>]` */
  readonly api: (operation: string, partition?: number) => string;
  /**
   * `key` is the public key of the agent's credentials. NATS permissions stop other clients from
   * publishing under it.
   */
  readonly agent: (key: string, workload: string) => AgentSubjects;
  /** Request and response subjects for the holders of a join token, by the token's public key. */
  readonly enrol: (token: string) => { readonly ask: string; readonly answer: string };
}

/**
 * Builds the subjects of a control plane from its prefix (`[a-z][a-z0-9-]{0,15}`). Throws RangeError
 * if the prefix is invalid.
 */
export function subjects(prefix: string = DEFAULT_PREFIX): Subjects {
  if (!PREFIX.test(prefix)) {
    throw new RangeError(
      `prefix "${prefix}" is not allowed: 1 to 16 of [a-z0-9-], beginning with a letter`,
    );
  }
  return {
    prefix,
    api: (operation, partition) =>
      `${prefix}.api.${operation}${partition === undefined ? "" : `.${partition}`}`,
    agent: (key, workload) => {
      const own = `${prefix}.agent.${key}.${workload}`;
      return {
        hello: `${own}.hello`,
        down: `${own}.down`,
        up: (gateway) => `${own}.up.${gateway}`,
      };
    },
    enrol: (token) => ({
      ask: `${prefix}.enrol.${token}.ask`,
      answer: `${prefix}.enrol.${token}.answer`,
    }),
  };
}
