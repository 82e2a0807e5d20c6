// Downloads a file, through the proxy of HTTPS_PROXY if there is one. Plain JavaScript, because it
// runs before any dependency is installed.
import { httpRequest } from "./http-request.mjs";
import { proxyFor } from "./proxy.mjs";

const DOWNLOAD_TIMEOUT_MS = 180_000;
const MAX_REDIRECTS = 5;

/** Returns the bytes at a URL. Throws an Error with a short reason. */
export async function download(url, environment = process.env) {
  const signal = AbortSignal.timeout(DOWNLOAD_TIMEOUT_MS);
  let target = new URL(url);
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects += 1) {
    const proxy = proxyFor(target.href, environment);
    const { statusCode, headers, body } = await httpRequest(target, { proxy, signal }).catch(
      (error) => {
        const way = proxy === undefined ? "" : " through the proxy";
        throw new Error(`can't be reached${way} (${error.code ?? error.message})`);
      },
    );
    if (statusCode === 200) return body;
    if (statusCode >= 400 || headers.location === undefined) throw new Error(`HTTP ${statusCode}`);
    target = new URL(headers.location, target);
  }
  throw new Error("too many redirects");
}
