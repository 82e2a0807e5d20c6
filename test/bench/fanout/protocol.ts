/** A command to the agents' process. */
export type Order =
  | {
      readonly kind: "start";
      readonly url: string;
      readonly agents: number;
      readonly connections: number;
      /** If true, agents record flows. */
      readonly records?: boolean;
    }
  /** Turns the continuous arrival of new callers at every host on or off. */
  | { readonly kind: "callers"; readonly areNew: boolean }
  /** Connects the agents. */
  | { readonly kind: "open" }
  /** Reports when `count` agents have installed and acknowledged a new policy. */
  | { readonly kind: "expect-acks"; readonly count: number }
  /** Reports when every agent's next Hello was answered. */
  | { readonly kind: "expect-sessions" }
  /** Drops every connection at once. Each reconnects automatically. */
  | { readonly kind: "reconnect" }
  /** Starts answering the baseline messages for every agent. */
  | { readonly kind: "plain" };

/** A message from the agents' process. Times are fractional Unix milliseconds. */
export type Report =
  { readonly kind: "done" } | { readonly kind: "times"; readonly times: readonly number[] };

/** Id of an agent's workload by its number. */
export function agentId(index: number): string {
  return `a-${index}`;
}

/**
 * The kind of baseline message: answered immediately ("bare") or after a host's work ("applied").
 */
export type Plain = "bare" | "applied";

/** Returns the subjects of one agent's baseline messages and replies. `*` selects all agents. */
export function plainSubjects(plain: Plain, place: number | "*") {
  const own = `plain.${plain}.${place === "*" ? place : agentId(place)}`;
  return { down: `${own}.down`, up: `${own}.up` };
}
