// Makes one HTTP request, directly or through a proxy. Node's fetch has one proxy setting for the whole process.
// Plain JavaScript, because it runs before any dependency is installed.
import { once } from "node:events";
import { buffer } from "node:stream/consumers";

/** The longest silence, also while connecting. */
const IDLE_TIMEOUT_MS = 10_000;

/** Returns the whole response. Follows no redirect. */
export async function httpRequest(target, { proxy, signal, method, headers, body }) {
  // An ESM import would make every command load Node's WebSocket client, and with it undici.
  const { Agent, request } = process.getBuiltinModule(
    target.protocol === "https:" ? "node:https" : "node:http",
  );
  const timeout = IDLE_TIMEOUT_MS;
  const url = proxy && new URL(proxy).href;
  // Node would ignore any other proxy, and connect directly.
  if (url && !/^https?:/.test(url)) throw new Error("the proxy must have an http or https URL");
  const agent = new Agent({ proxyEnv: { HTTP_PROXY: url, HTTPS_PROXY: url }, timeout });
  const sent = request(target, { agent, signal, method, headers, timeout });
  // After the response has begun, its stream reports an error too.
  sent.on("error", () => {}).on("timeout", () => sent.destroy(new Error("timeout")));
  const [response] = await once(sent.end(body), "response").catch((error) => {
    throw error.code === "ERR_PROXY_TUNNEL" ? new Error(tunnelFailure(error)) : error;
  });
  return {
    statusCode: response.statusCode,
    headers: response.headers,
    body: await buffer(response),
  };
}

/** Node has one error code for all of these. */
function tunnelFailure({ statusCode, proxyTunnelTimeout }) {
  if (statusCode !== undefined) return `HTTP ${statusCode}`;
  return proxyTunnelTimeout === undefined ? "the proxy has closed the connection" : "timeout";
}
