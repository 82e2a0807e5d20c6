import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { request } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createServer } from "node:tls";
import { connectBus } from "@ringwall/bus/client";
import { eventually, freePort } from "@ringwall/testkit";
import { BusOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";
import { findContext } from "../../../packages/operator/cli/src/connection/context.ts";
import { findBundle } from "../../../packages/operator/console-server/src/find-bundle.ts";
import { readPages } from "../../../packages/operator/console-server/src/pages.ts";
import { serveSharedConsole } from "../../../packages/operator/console-server/src/shared/serve-shared.ts";
import { readSharedSettings } from "../../../packages/operator/console-server/src/shared/settings.ts";
import {
  createAuthority,
  createServerCertificate,
} from "../../../packages/runtime/keys/src/certificate.ts";
import {
  CLIENT_ID,
  CLIENT_SECRET,
  startProvider,
  type TestProvider,
} from "../../support/browser/test-provider.ts";
import { installBlock, loopbackAddress, ServerShell } from "../e2e/server-shell.ts";

const START_MS = 120_000;
const VALIDITY = { nowMs: Date.now(), days: 1 };
const AUTHORITY = createAuthority("test", VALIDITY);
const CERTIFICATE = createServerCertificate(AUTHORITY, ["127.0.0.1"], VALIDITY);

/** The default session lifetime. No other timer has this delay. */
export const LIFETIME_MS = 15 * 60_000;

/** Two shared consoles of one control plane, each with its own identity provider. */
export interface SharedConsoles extends AsyncDisposable {
  readonly shell: ServerShell;
  /** URL of the console that `ringwall server init` set up, with its own certificate. */
  readonly installed: string;
  /** URL of a console in this process, with an admin's keys and behind a TLS proxy. */
  readonly proxied: string;
  /** The identity provider of the proxied console. */
  readonly provider: TestProvider;
  /** The paths of the console's static files. */
  readonly paths: readonly string[];
}

/** An HTTP response. */
export interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Sends a request to a console. An accepted WebSocket handshake has the status 101. */
export function send(
  url: string,
  headers: Readonly<Record<string, string>> = {},
  method = "GET",
): Promise<Response> {
  // The Host header may be wrong on purpose, so it must not select the certificate's name.
  const tls = { ca: AUTHORITY.certificate, servername: "", agent: false };
  return new Promise((resolve, reject) => {
    const done = (response: IncomingMessage, body: string) =>
      resolve({ status: response.statusCode ?? 0, headers: response.headers, body });
    request(url, { ...tls, headers, method })
      .on("response", (response) => text(response).then((body) => done(response, body), reject))
      .on("upgrade", (response, socket) => {
        socket.destroy();
        done(response, "");
      })
      .on("error", reject)
      .end();
  });
}

/** Starts a control plane without hosts, and both consoles. */
export async function startSharedConsoles(): Promise<SharedConsoles> {
  await using stack = new AsyncDisposableStack();
  const [port, proxyPort, backendPort] = [await freePort(), await freePort(), await freePort()];
  const [installed, proxied] = [`https://127.0.0.1:${port}`, `https://127.0.0.1:${proxyPort}`];
  const first = stack.use(await startProvider([installed], { client: "basic" }));
  const second = stack.use(
    await startProvider([proxied], { groupsInIdToken: true, client: "post" }),
  );
  const shell = stack.use(new ServerShell({ SERVER: `${loopbackAddress()}:14222` }));
  const files = {
    "tls.pem": CERTIFICATE.certificate,
    "tls.key": CERTIFICATE.key,
    secret: CLIENT_SECRET,
  };
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(shell.home, name), content);
  const init = await shell.run(`${installBlock("plain-init").trim()} \
    --listen 127.0.0.1:${port} --public-url ${installed} --tls-cert tls.pem --tls-key tls.key \
    --oidc-issuer ${first.issuer} --oidc-client-id ${CLIENT_ID} --oidc-client-secret-file secret \
    --viewer-groups '["staff", "$x"]' --observer-groups 'Network Security'`);
  const [start] = /\(set -a;.*\)/.exec(init.stdout) ?? [];
  if (start === undefined) throw new Error(`server init: ${init.stdout}${init.stderr}`);
  shell.start(`${installBlock("plain-start")}\n${start} > ../console.log 2>&1 &`);

  const context = findContext({ context: join(shell.home, "ringwall-server/keys/admin") });
  const operator = stack.use(
    new BusOperator(await connectBus({ ...context, name: "console", patienceMs: START_MS })),
  );
  const options = {
    publicUrl: proxied,
    tlsTermination: "proxy",
    oidcIssuer: second.issuer,
    oidcClientId: CLIENT_ID,
    viewerGroups: "staff",
    observerGroups: "Network Security",
  };
  const settings = readSharedSettings(options, { host: "127.0.0.1", port: backendPort });
  if (settings === undefined) throw new Error("these are not the settings of a shared console");
  const pages = await readPages(await findBundle());
  const about = { ringwall: "ringwall", command: "", version: "0" };
  const log = () => undefined;
  stack.use(
    await serveSharedConsole({
      operator,
      pages,
      settings,
      clientSecret: CLIENT_SECRET,
      about,
      log,
    }),
  );
  stack.defer(await startProxy(proxyPort, backendPort));

  const isReady = async () => {
    const answers = [
      operator.call("flow.list", {}),
      operator.call("status.list", {}),
      operator.call("workload.list", {}),
      operator.call("config.commits", {}),
      send(`${installed}/readyz`),
    ];
    const results = await Promise.allSettled(answers);
    return results.flatMap((each) => (each.status === "rejected" ? `${each.reason}` : []));
  };
  await eventually(
    "the services and the console answer",
    isReady,
    (errors) => errors.length === 0,
    START_MS,
  );
  const all = stack.move();
  const paths = [...pages.keys()];
  return {
    shell,
    installed,
    proxied,
    provider: second,
    paths,
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  };
}

async function startProxy(port: number, backendPort: number): Promise<() => void> {
  const proxy = createServer({ cert: CERTIFICATE.certificate, key: CERTIFICATE.key }, (client) => {
    const backend = connect(backendPort, "127.0.0.1").on("error", () => client.destroy());
    client
      .on("error", () => backend.destroy())
      .pipe(backend)
      .pipe(client);
  });
  await once(proxy.listen(port, "127.0.0.1"), "listening");
  return () => void proxy.close();
}
