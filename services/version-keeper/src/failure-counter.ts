import type { KeeperContext } from "./context.ts";

/** Returns the function that counts a failed API request. */
export function failureCounter({
  outbox,
}: KeeperContext): (operation: string, code: string) => void {
  return (operation, code) => outbox.count("ringwall_api_failures_total", { operation, code });
}
