/** One address of a hand-written EndpointSlice. */
export interface SliceEndpointSpec {
  /** A bare address in its canonical form. */
  readonly address: string;
  /** Absent if it is ready. */
  readonly state?: "terminating" | "draining" | "reserved-address";
}

/** An EndpointSlice that Kubernetes did not derive from a Service's selector. */
export interface EndpointSliceSpec {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The endpoints' port for each port of the Service that the slice serves, such as `tcp/80`. */
  readonly ports: Readonly<Record<string, number>>;
  readonly endpoints: readonly SliceEndpointSpec[];
}

/**
 * Why a Service may have hand-written endpoints that Ringwall does not know.
 * - `unread`: the registrar may not read EndpointSlices, or has not read them.
 * - `too-large`: they exceed a limit.
 */
export type UnknownSlices = "unread" | "too-large";
