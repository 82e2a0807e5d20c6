import { createHmac, X509Certificate } from "node:crypto";
import { mkdir, readdir, readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { writeLogin } from "./context.ts";
import { BACKUP_FOLDER, ROOT_FOLDER, SERVER_FOLDER, SERVICE_NAMES } from "./folders.ts";
import { IGNORE_FILE } from "./git-ignore.ts";
import { credentialsFile, keysIn } from "./login.ts";
import type { Root } from "./root.ts";
import { readRouteHosts, writeRouteCertificate } from "./route-certificate.ts";
import { writeSecret } from "./secret-file.ts";

/** The names under which the servers of the Helm chart reach each other. */
const ROUTE_HOSTS = ["nats-0.nats-peers", "nats-1.nats-peers", "nats-2.nats-peers"];
/** The folders that the manifests mount. The others, such as `admin`, are for clients. */
const MOUNTED: ReadonlySet<string> = new Set([SERVER_FOLDER, ...SERVICE_NAMES, BACKUP_FOLDER]);
const DAY_MS = 86_400_000;

/** The folders that the chart's setup keeps as Secrets, in the order in which it creates them. */
export const SECRET_FOLDERS: readonly string[] = [ROOT_FOLDER, ...MOUNTED, "admin"];

/** The files of a Secret by name, in base64. */
export type SecretData = Readonly<Record<string, string>>;

/** A Kubernetes Secret manifest. */
interface Secret {
  readonly apiVersion: "v1";
  readonly kind: "Secret";
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly data: SecretData;
}

/**
 * Returns each folder that `initKeys` wrote, except `root`, as a Secret `ringwall-keys-<folder>`.
 * The label `app.kubernetes.io/component` is `control-plane` or `client`.
 * First adds a route certificate for the NATS pods to the servers' folder, unless it has one.
 */
export async function kubernetesSecrets(
  directory: string,
  root: Root,
): Promise<{
  readonly apiVersion: "v1";
  readonly kind: "List";
  readonly items: readonly Secret[];
}> {
  await ensureRouteCertificate(join(directory, SERVER_FOLDER), root);
  const entries = await readdir(directory, { withFileTypes: true });
  const folders = entries.filter(
    (entry) => entry.isDirectory() && entry.name !== ROOT_FOLDER && !entry.name.startsWith("."),
  );
  const items = await Promise.all(
    folders.map(async ({ name }): Promise<Secret> => {
      const secret = await folderSecret(directory, name);
      const more = name === SERVER_FOLDER ? { "route-password": routePassword(root) } : {};
      return { ...secret, data: { ...secret.data, ...more } };
    }),
  );
  return { apiVersion: "v1", kind: "List", items };
}

/** Returns the name of the Secret that holds a keys folder. */
export function keysSecretName(folder: string): string {
  return `ringwall-keys-${folder}`;
}

/** Returns one folder of a keys directory as a Secret. */
export async function folderSecret(directory: string, name: string): Promise<Secret> {
  const files = (await readdir(join(directory, name))).filter((file) => file !== IGNORE_FILE);
  const data = await Promise.all(
    files.map(async (file) => [file, await readFile(join(directory, name, file), "base64")]),
  );
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: {
      name: keysSecretName(name),
      labels: { "app.kubernetes.io/component": MOUNTED.has(name) ? "control-plane" : "client" },
    },
    data: Object.fromEntries(data),
  };
}

/** Writes a Secret's files to a folder. A client's context gets `url` and the folder's own paths. */
export async function writeSecretFolder(
  folder: string,
  data: SecretData,
  url: string,
): Promise<void> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  for (const [file, text] of Object.entries(data)) {
    await writeSecret(join(folder, basename(file)), Buffer.from(text, "base64").toString());
  }
  const isClient = basename(credentialsFile(folder, "control")) in data;
  if (isClient) await writeLogin(folder, "control", keysIn(folder, "control")(), url);
}

/** The new certificate expires together with the server's, and is renewed with it. */
async function ensureRouteCertificate(folder: string, root: Root): Promise<void> {
  const present = (await readRouteHosts(folder)) ?? [];
  const missing = ROUTE_HOSTS.filter((host) => !present.includes(host));
  if (missing.length === 0) return;
  const { validTo } = new X509Certificate(await readFile(join(folder, "server.pem")));
  const nowMs = Date.now();
  const validity = { nowMs, days: (Date.parse(validTo) - nowMs) / DAY_MS };
  await writeRouteCertificate(folder, root.authority, [...present, ...missing], validity);
}

/**
 * Returns the password, in base64, for manifests whose routes use one instead of mutual TLS. It must
 * stay the same, or a restarted server could not rejoin its cluster.
 */
function routePassword(root: Root): string {
  const hex = createHmac("sha256", root.operator.seed).update("routes").digest("hex");
  // nats-server 2.12 reads a value such as `12e4…` as a size in exabytes, and does not start.
  const password = /^\d+(eb*\d|eb*$|$)/.test(hex) ? `r${hex}` : hex;
  return Buffer.from(password).toString("base64");
}
