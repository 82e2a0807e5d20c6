// Makes one HTTP request, directly or through a proxy's tunnel. Node's fetch has one proxy setting for the whole process.
// Plain JavaScript, because it runs before any dependency is installed.
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { isIP } from "node:net";
import { buffer } from "node:stream/consumers";
import tls from "node:tls";
import { urlToHttpOptions } from "node:url";

/** The longest silence, also while connecting. */
const IDLE_TIMEOUT_MS = 10_000;

/** Returns the whole response. Follows no redirect. */
export async function httpRequest(target, { proxy, signal, method, headers, body }) {
  const socket = proxy === undefined ? undefined : await openTunnel(target, new URL(proxy), signal);
  const { hostname: host } = urlToHttpOptions(target);
  // TLS allows no address as a server name.
  const servername = isIP(host) === 0 ? host : undefined;
  const createConnection = () =>
    target.protocol === "https:" ? tls.connect({ socket, host, servername }) : socket;
  const options = {
    signal,
    method,
    headers: { ...headers, host: target.host },
    ...(socket ? { createConnection } : { agent: false }),
  };
  const [response] = await once(send(target, options, body), "response");
  return {
    statusCode: response.statusCode,
    headers: response.headers,
    body: await buffer(response),
  };
}

async function openTunnel({ protocol, hostname, port }, proxy, signal) {
  const path = `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`;
  const { auth } = urlToHttpOptions(proxy);
  const headers = {
    host: path,
    ...(auth && { "proxy-authorization": `Basic ${Buffer.from(auth).toString("base64")}` }),
  };
  const request = send(new URL(proxy.origin), {
    method: "CONNECT",
    path,
    headers,
    signal,
    agent: false,
  });
  const [{ statusCode }, socket] = await once(request, "connect");
  if (statusCode === 200) return socket.setTimeout(0);
  socket.destroy();
  throw new Error(`HTTP ${statusCode}`);
}

function send(url, options, body) {
  const request = (url.protocol === "https:" ? https : http).request(url, {
    ...options,
    timeout: IDLE_TIMEOUT_MS,
  });
  // After the response has begun, its stream reports an error too.
  request.on("error", () => {}).on("timeout", () => request.destroy(new Error("timeout")));
  return request.end(body);
}
