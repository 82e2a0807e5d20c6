/** What the process that hosts the agents is told. */
export type Order =
  | {
      readonly kind: "start";
      readonly url: string;
      readonly agents: number;
      readonly connections: number;
      /** Agents record who calls their hosts. */
      readonly records?: boolean;
      /** Network namespaces in which the first agents enforce, and where they keep their files. */
      readonly kernels?: { readonly spaces: readonly string[]; readonly directory: string };
    }
  /** Lets somebody new call every host all the time, or nobody. */
  | { readonly kind: "callers"; readonly areNew: boolean }
  /** Lets the agents dial. */
  | { readonly kind: "open" }
  /** Reports when so many agents have put another policy in force and acknowledged it. */
  | { readonly kind: "expect-acks"; readonly count: number }
  /** Reports when every agent's next Hello was answered. */
  | { readonly kind: "expect-sessions" }
  /** Ends every connection at once; each comes back by itself. */
  | { readonly kind: "reconnect" }
  /** Answers plain messages to every agent's place. */
  | { readonly kind: "plain" };

/** What it says. Times are Unix milliseconds with fractions. */
export type Report =
  | { readonly kind: "done" }
  | { readonly kind: "times"; readonly times: readonly number[] };

/** Id of an agent's workload by its number. */
export function agentId(index: number): string {
  return `a-${index}`;
}

/** What becomes of a plain message at an agent's place before it is answered: nothing, or a host's work. */
export type Plain = "bare" | "applied";

/** Subject of the plain messages to an agent's place, and of the answers to them; `*` for all places. */
export function plainSubjects(plain: Plain, place: number | "*") {
  const own = `plain.${plain}.${place === "*" ? place : agentId(place)}`;
  return { down: `${own}.down`, up: `${own}.up` };
}

/** Now, comparable over processes of one machine. */
export function unixMs(): number {
  return performance.timeOrigin + performance.now();
}
