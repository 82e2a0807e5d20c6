/** An address that an earlier worker left in a name set. */
export interface KernelElement {
  readonly address: string;
  readonly lifetimeMs: number;
}

/** The timeout passes the deadline on to the next process, so restarts do not extend it. */
export function formatElement({ address, lifetimeMs }: KernelElement): string {
  return `${address} timeout ${Math.max(1, Math.floor(lifetimeMs / 1000))}s`;
}
