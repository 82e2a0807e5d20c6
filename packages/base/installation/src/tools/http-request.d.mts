import type { IncomingHttpHeaders } from "node:http";

/** See http-request.mjs. */
export function httpRequest(
  target: URL,
  options: {
    readonly proxy: string | undefined;
    readonly signal: AbortSignal | undefined;
    readonly method?: string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly body?: string | undefined;
  },
): Promise<{ statusCode: number; headers: IncomingHttpHeaders; body: Buffer<ArrayBuffer> }>;
