import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { OperatorError, systemCode } from "@ringwall/basics";
import { contextFile, readContextFiles } from "@ringwall/keys";
import { natsUrl, parseAddress } from "./address.ts";
import {
  CONSOLE_ENVIRONMENT_FILE,
  CONSOLE_FOLDER,
  ENVIRONMENT_FILE,
  PLAIN_BACKUPS,
} from "./units.ts";

/** The server whose options a new cluster, or the server that replaces it, takes over. */
export interface SingleServer {
  readonly directory: string;
  /** The URL that its hosts have stored. */
  readonly url: string;
  readonly prefix: string;
  readonly environment: string | undefined;
  /** The lines of its environment files that hold for any server. */
  readonly variables: string;
  /** Undefined if it runs no console. */
  readonly consoleVariables: string | undefined;
}

/** The variables that `server init` writes for each server. */
const GENERATED_VARIABLE =
  /^RINGWALL_(KEYS|NATS_URL|NATS_MONITOR_URL|HTTP_HOST|HTTP_PORT|REPLICAS|PREFIX|ENVIRONMENT)=.*\n?/gm;
/** Comments, and the lines that are expected to differ in a cluster. */
const REPLACED_LINE =
  /^(#|(server_name|listen|http):|resolver \{ type: full, dir: "[^"]*" \}$|RINGWALL_(NATS_URL|NATS_MONITOR_URL|REPLICAS)=)/;
const GENERATED_FILES = ["bin", "data", PLAIN_BACKUPS, CONSOLE_FOLDER];

/** Reads the directory of a single server. Throws OperatorError `usage`, or KeysError. */
export async function readSingleServer(directory: string): Promise<SingleServer> {
  const settings = await readServerSettings(directory);
  if (/^cluster\b/m.test(await readSetupFile(directory, "nats.conf"))) {
    throw new OperatorError("usage", `${directory} belongs to a cluster already`, {
      hint: "to replace one of its servers, run `ringwall server replace`",
    });
  }
  return settings;
}

function readSetupFile(directory: string, name: string): Promise<string> {
  return readFile(join(directory, name), "utf8").catch((error: unknown) => {
    throw new OperatorError(
      "usage",
      `cannot read ${join(directory, name)} (${systemCode(error)})`,
      {
        hint: "name a directory that `server init` wrote",
      },
    );
  });
}

/** Reads the options in any server's folder. Throws OperatorError `usage`, or KeysError. */
export async function readServerSettings(directory: string): Promise<SingleServer> {
  const read = (name: string) => readSetupFile(directory, name);
  const text = await read(ENVIRONMENT_FILE);
  const { RINGWALL_PREFIX: prefix = "rw", RINGWALL_ENVIRONMENT: environment } = parseEnv(text);
  const hasConsole = (await readdir(directory)).includes(CONSOLE_ENVIRONMENT_FILE);
  const consoleText = hasConsole ? await read(CONSOLE_ENVIRONMENT_FILE) : undefined;
  return {
    directory,
    url: readContextFiles(contextFile(join(directory, "keys", "registrar"))).url,
    prefix,
    environment,
    variables: text.replaceAll(GENERATED_VARIABLE, ""),
    consoleVariables: consoleText?.replaceAll(GENERATED_VARIABLE, ""),
  };
}

/** Throws OperatorError `usage` unless the hosts' URL is one of these comma-separated URLs. */
export function requireHostsUrl({ url }: SingleServer, urls: string): void {
  const stored = url.split(",").map((each) => natsUrl([parseAddress(each)]));
  if (stored.some((each) => urls.split(",").includes(each))) return;
  throw new OperatorError("usage", `the cluster lacks ${url}, which your hosts connect to`, {
    hint: "name it in --cluster, or in --url if it will lead to the new servers",
  });
}

/** A file, or one of its lines, that a new server's folder lacks. */
export interface Omission {
  readonly file: string;
  readonly line?: string;
}

/** Formats an omission as `FILE` or `FILE: LINE`. */
export function omissionText({ file, line }: Omission): string {
  return line === undefined ? file : `${file}: ${line}`;
}

/** Lists the files and the edited settings of the single server that a new server's folder lacks. */
export async function listOmissions(
  { directory }: SingleServer,
  folder: string,
): Promise<Omission[]> {
  const present = [...GENERATED_FILES, ...(await readdir(folder))];
  const missing = (await readdir(directory)).filter((name) => !present.includes(name));
  const omissions = missing.map((file): Omission => ({ file }));
  for (const name of ["nats.conf", ENVIRONMENT_FILE]) {
    const kept = await readLines(join(folder, name));
    for (const line of await readLines(join(directory, name))) {
      if (!kept.includes(line) && !REPLACED_LINE.test(line)) omissions.push({ file: name, line });
    }
  }
  return omissions;
}

async function readLines(file: string): Promise<string[]> {
  return (await readFile(file, "utf8")).match(/\S(.*\S)?/g) ?? [];
}
