import { AgentError } from "@ringwall/basics";

/**
 * Creates the error for a policy that can't be expressed as nftables rules. The agent replies
 * REFUSED with this message.
 */
export function inexpressible(message: string): AgentError {
  return new AgentError("policy-not-expressible", message);
}

/**
 * Returns `port` if it is an integer from 0 to 65535. Otherwise throws AgentError
 * `policy-not-expressible`.
 */
export function checkPort(port: number): number {
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw inexpressible(`port ${port} is not in 0 to 65535`);
  }
  return port;
}
