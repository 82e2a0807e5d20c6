/**
 * Runs a kubeconfig's login plugin as kubectl does. The client library would hide the plugin's prompts,
 * and give it neither the terminal nor KUBERNETES_EXEC_INFO.
 * https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { RequestOptions } from "node:https";
import { text } from "node:stream/consumers";
import type { Cluster } from "@kubernetes/client-node";
import { messageOf, OperatorError } from "@ringwall/basics";

/** The `exec` field of a kubeconfig's user. */
export interface PluginSettings {
  readonly apiVersion?: string;
  readonly command: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly installHint?: string;
  readonly interactiveMode?: "Never" | "IfAvailable" | "Always";
  readonly provideClusterInfo?: boolean;
}

interface Credential {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

/** A command reads its kubeconfig several times, and a person should log in only once. */
const credentials = new Map<string, Promise<Credential>>();

/** Adds the plugin's credential to a request. Throws OperatorError `denied`. */
export async function applyLogin(
  settings: PluginSettings,
  cluster: Cluster,
  request: Pick<RequestOptions, "headers" | "cert" | "key">,
): Promise<void> {
  const { token, clientCertificateData: cert, clientKeyData: key } = await logIn(settings, cluster);
  if (token) request.headers = { ...request.headers, Authorization: `Bearer ${token}` };
  if (cert && key) Object.assign(request, { cert, key });
}

function logIn(settings: PluginSettings, cluster: Cluster): Promise<Credential> {
  const key = JSON.stringify([settings, cluster.server]);
  const run = () => runPlugin(settings, cluster);
  const hasExpired = ({ expirationTimestamp = "" }: Credential) =>
    Date.parse(expirationTimestamp) <= Date.now();
  const credential =
    credentials.get(key)?.then((known) => (hasExpired(known) ? run() : known)) ?? run();
  credentials.set(key, credential);
  credential.catch(() => credentials.get(key) === credential && credentials.delete(key));
  return credential;
}

async function runPlugin(settings: PluginSettings, cluster: Cluster): Promise<Credential> {
  const { apiVersion, command, args, env, installHint, interactiveMode } = settings;
  const failure = (reason: string, hint = "check that kubectl can log in to the cluster") =>
    new OperatorError("denied", `the login plugin ${command} ${reason}`, { hint });
  const interactive = interactiveMode !== "Never" && process.stdin.isTTY === true;
  if (interactiveMode === "Always" && !interactive) throw failure("needs a terminal");
  const spec = {
    interactive,
    ...(settings.provideClusterInfo && { cluster: clusterInfo(cluster) }),
  };
  const child = spawn(command, args ?? [], {
    // Its prompts go to stderr, so they never mix with a command's result.
    stdio: [interactive ? "inherit" : "ignore", "pipe", "inherit"],
    env: {
      ...process.env,
      ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: "ExecCredential", spec }),
    },
  });
  const [[code, signal], output] = await Promise.all([
    once(child, "close"),
    text(child.stdout),
  ]).catch((error: unknown) => {
    throw failure(`cannot be run: ${messageOf(error)}`, installHint?.trim() || undefined);
  });
  if (code !== 0) throw failure(`ended with ${signal ?? code}`);
  const credential = readCredential(output);
  if (!credential?.token && !credential?.clientKeyData) throw failure("printed no credential");
  return credential;
}

/** The parser's error would quote the output, which may hold a secret. */
function readCredential(output: string): Credential | undefined {
  try {
    return JSON.parse(output).status;
  } catch {
    return undefined;
  }
}

function clusterInfo({
  server,
  caData,
  caFile,
  tlsServerName,
  skipTLSVerify,
  proxyUrl,
}: Cluster): object {
  return {
    server,
    "certificate-authority-data": caFile ? readFileSync(caFile, "base64") : caData,
    "tls-server-name": tlsServerName,
    "insecure-skip-tls-verify": skipTLSVerify,
    "proxy-url": proxyUrl,
  };
}
