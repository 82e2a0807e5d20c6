import { readFile } from "node:fs/promises";
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { join } from "node:path";
import { alertSecretName } from "@ringwall/wire";
import { isAllowedHost } from "../alerts/allowed-hosts.ts";
import type { WebhookResult, Webhooks } from "../alerts/webhooks.ts";
import type { KeeperOptions } from "../options.ts";

/** Time limit from the DNS lookup to the response's headers. */
const TIMEOUT_MS = 10_000;
const MAX_HEADER_BYTES = 16 * 1024;
/** Statuses that refuse the body itself. */
const FINAL_STATUSES: ReadonlySet<number> = new Set([400, 413, 422]);

type Settings = Pick<KeeperOptions, "alertHosts" | "alertSecretsDir">;

/**
 * Posts alerts to allowed hosts. Follows no redirects and never reads a response's body, so an
 * author who writes a sink cannot use the server to reach or read anything else.
 */
export class HttpWebhooks implements Webhooks {
  readonly #settings: Settings;
  readonly #timeoutMs: number;

  constructor(settings: Settings, timeoutMs = TIMEOUT_MS) {
    this.#settings = settings;
    this.#timeoutMs = timeoutMs;
  }

  async check(url: string): Promise<WebhookResult> {
    const target = await this.#resolve(url);
    return { problem: typeof target === "string" ? target : "" };
  }

  async post(url: string, body: string): Promise<WebhookResult> {
    const target = await this.#resolve(url);
    if (typeof target === "string") return { problem: target };
    try {
      return resultOfStatus(await this.#send(target, body));
    } catch (error) {
      // Report only the code: a message may contain the host of a secret URL.
      const code = codeOf(error);
      return code === "ABORT_ERR"
        ? { problem: `no response within ${this.#timeoutMs / 1000} s` }
        : { problem: `the request failed (${code})` };
    }
  }

  /** Returns the URL to post to, or why there is none. Reads a secret each time, so it can rotate. */
  async #resolve(url: string): Promise<URL | string> {
    const { alertHosts, alertSecretsDir } = this.#settings;
    const secret = alertSecretName(url);
    let text = url;
    if (secret !== undefined) {
      if (alertSecretsDir === "") return `secret ${secret} needs the server's --alert-secrets-dir`;
      try {
        text = (await readFile(join(alertSecretsDir, secret), "utf8")).trim();
      } catch (error) {
        return `secret ${secret} can't be read (${codeOf(error)})`;
      }
    }
    const target = URL.canParse(text) ? new URL(text) : undefined;
    if (target?.protocol !== "https:" && target?.protocol !== "http:") {
      return `${secret === undefined ? "its url" : `secret ${secret}`} is not an https or http URL`;
    }
    if (isAllowedHost(alertHosts, target)) return target;
    const host = secret === undefined ? target.host : `the host of secret ${secret}`;
    return `${host} is not in the server's --alert-hosts`;
  }

  /** Returns the response's status. */
  #send(target: URL, body: string): Promise<number> {
    return new Promise((resolve, reject) => {
      const request = (target.protocol === "https:" ? httpsRequest : httpRequest)(target, {
        method: "POST",
        agent: false,
        maxHeaderSize: MAX_HEADER_BYTES,
        signal: AbortSignal.timeout(this.#timeoutMs),
        headers: {
          "content-type": "application/json",
          "content-length": Buffer.byteLength(body),
          "user-agent": "ringwall",
        },
      });
      request.on("response", (response) => {
        resolve(response.statusCode ?? 0);
        response.destroy();
      });
      request.on("error", reject);
      // A response that switches protocols closes the request without either event above.
      request.on("close", () => reject(new Error("closed")));
      request.end(body);
    });
  }
}

function resultOfStatus(status: number): WebhookResult {
  if (status >= 200 && status < 300) return { problem: "" };
  const note = status >= 300 && status < 400 ? "; redirects are not followed" : "";
  return { problem: `HTTP status ${status}${note}`, isFinal: FINAL_STATUSES.has(status) };
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "unknown error";
}
