/** Where clients reach a server. An IPv6 `host` has no brackets. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Formats `host:port`, with brackets around an IPv6 address. */
export function hostPort(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
