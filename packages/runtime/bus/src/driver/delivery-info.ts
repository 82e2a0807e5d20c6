/** Where a delivered message is in its stream and among its consumer's deliveries. */
export interface DeliveryInfo {
  readonly sequence: number;
  readonly delivery: number;
  readonly unixMs: number;
  readonly pending: number;
}

// Parses a delivered message's position from its reply subject:
// $JS.ACK[.<domain>.<account>].<stream>.<consumer>.<times>.<stream seq>.<delivery seq>.<ns>.<pending>[.<token>]
export function parseDeliveryInfo(reply: string | undefined): DeliveryInfo | undefined {
  const tokens = reply?.split(".") ?? [];
  if (tokens[0] !== "$JS" || tokens[1] !== "ACK") return undefined;
  const offset = tokens.length === 9 ? 5 : 7;
  const [sequence, delivery, unixNs, pending] = tokens.slice(offset, offset + 4);
  if (unixNs === undefined) return undefined;
  return {
    sequence: Number(sequence),
    delivery: Number(delivery),
    // Convert nanoseconds to milliseconds by dropping six digits.
    unixMs: Number(unixNs.slice(0, -6)),
    pending: Number(pending),
  };
}
