// Changes the directory of `server init --cluster` for a replaced server. Every step can be repeated.
import { existsSync } from "node:fs";
import { cp, mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { contextFile, initKeys, type Root, readContextFiles } from "@ringwall/keys";
import type { Address } from "@ringwall/text-formats";
import { natsUrl, parseCluster, routeAddress, serverName } from "./address.ts";
import {
  type ClusterFolder,
  ignoreServerFolders,
  RETIRED_FOLDER,
  readClusterFolders,
} from "./cluster-folders.ts";
import { copyConsole, copyServerKeys, writeError } from "./installation.ts";
import { type Server, writeServerFolder } from "./server-folder.ts";
import {
  listOmissions,
  type Omission,
  readServerSettings,
  type SingleServer,
} from "./single-server.ts";
import { CONSOLE_ENVIRONMENT_FILE, ENVIRONMENT_FILE } from "./units.ts";

/** One server of a cluster. */
export interface Member {
  readonly name: string;
  readonly address: Address;
}

/** Which server replaces which. For a reinstallation, `former` equals `next`. */
export interface Replacement {
  readonly directory: string;
  readonly former: Member;
  readonly next: Member;
  readonly survivors: readonly Member[];
  /** The folder whose options the new server gets: the former server's, if it is still there. */
  readonly template: ClusterFolder;
  readonly settings: SingleServer;
}

/** The programs of the new server, as they are on this machine. */
export type Programs = Pick<Server, "natsServer" | "systemd" | "keptConsole">;

/** Reads the cluster's directory, and checks the two addresses. Throws OperatorError `usage`. */
export async function planReplacement(
  directory: string,
  former: Address,
  next: Address,
): Promise<Replacement> {
  const current = await readClusterFolders(directory);
  const retired = (await readClusterFolders(join(directory, RETIRED_FOLDER))).find(({ address }) =>
    isSame(address, former),
  );
  const known = current.find(({ address }) => !isSame(address, former)) ?? current[0] ?? retired;
  if (known === undefined) {
    throw new OperatorError("usage", `${directory} has no folder of a cluster's server`, {
      hint: "name the directory of `server init --cluster` with --dir, or copy a server's /etc/ringwall-server into it",
    });
  }
  const members = [known.address, ...known.peers];
  const has = (address: Address) => members.some((member) => isSame(member, address));
  const wasReplaced = has(next) && existsSync(retiredFolder(directory, former));
  if (!has(former) && !wasReplaced) {
    throw new OperatorError("usage", `${natsUrl([former])} is not a server of this cluster`, {
      lines: members.map((member) => natsUrl([member])),
    });
  }
  if (has(former) && has(next) && !isSame(former, next)) {
    throw new OperatorError("usage", `${natsUrl([next])} is a server of this cluster already`);
  }
  const others = members.filter((member) => !isSame(member, former) && !isSame(member, next));
  parseCluster(natsUrl([next, ...others]));
  const member = (address: Address, peers: readonly Address[]): Member => {
    const folder = [...current, ...(retired ? [retired] : [])].find((each) =>
      isSame(each.address, address),
    );
    return {
      address,
      name:
        folder?.name ??
        serverName(
          address,
          peers.filter((peer) => peer !== address),
        ),
    };
  };
  const template = current.find(({ address }) => isSame(address, former)) ?? retired ?? known;
  const { consoleVariables, ...settings } = await readServerSettings(template.folder);
  return {
    directory,
    former: member(former, others),
    next: member(next, others),
    survivors: others.map((address) => member(address, [former, ...others])),
    template,
    // Only one server runs the console.
    settings: {
      ...settings,
      consoleVariables: isSame(template.address, former) ? consoleVariables : undefined,
    },
  };
}

/**
 * Gives the new server's folder current certificates and accounts, and writes the rest of it unless it
 * exists. Puts the new address into the keys and the other servers' folders. Returns the root keys, the
 * folder, and the template's settings that it lacks.
 */
export async function writeReplacement(
  replacement: Replacement,
  programs: () => Promise<Programs>,
): Promise<{ root: Root; folder: string; omissions: Omission[] }> {
  const { directory, former, next, survivors, settings } = replacement;
  const keys = join(directory, "keys");
  const swap = (text: string) => swapAddress(text, former.address, next.address);
  try {
    const root = await initKeys(keys, {
      prefix: settings.prefix,
      url: swap(readContextFiles(contextFile(join(keys, "admin"))).url),
      nowMs: Date.now(),
      routeHosts: [...new Set([next, ...survivors].map(({ address }) => address.host))],
    });
    ignoreServerFolders(directory);
    const before = await readClusterFolders(directory);
    const folderAt = ({ address }: Member) =>
      before.find((each) => isSame(each.address, address))?.folder;
    const folder = folderAt(next) ?? join(directory, next.name);
    const draft = join(directory, `.${next.name}`);
    const omissions = folderAt(next) ? [] : await writeDraft(draft, replacement, await programs());
    if (!isSame(former.address, next.address)) {
      await retire(folderAt(former), retiredFolder(directory, former.address));
      for (const survivor of survivors.flatMap((each) => folderAt(each) ?? []))
        await editFiles(survivor, swap);
    }
    if (folderAt(next)) await copyServerKeys(keys, folder);
    else await rename(draft, folder);
    return { root, folder, omissions };
  } catch (error) {
    throw writeError(directory, error);
  }
}

async function writeDraft(
  draft: string,
  replacement: Replacement,
  programs: Programs,
): Promise<Omission[]> {
  const { directory, next, survivors, template, settings } = replacement;
  await rm(draft, { recursive: true, force: true });
  await mkdir(join(draft, "keys"), { recursive: true, mode: 0o700 });
  // The template's key folders may hold more files, such as the secrets of alert sinks.
  for (const from of [template.folder, directory]) await copyServerKeys(join(from, "keys"), draft);
  if (programs.keptConsole) await copyConsole(settings, draft);
  const { prefix, environment, variables: keptVariables } = settings;
  const peers = survivors.map(({ address }) => address);
  await writeServerFolder(draft, {
    ...next,
    peers,
    prefix,
    environment,
    keptVariables,
    ...programs,
  });
  const hosts = [template.address, ...template.peers].map(({ host }) => host);
  const isExpected = ({ file, line = "" }: Omission) =>
    /(^|: )"?(nats-route:|(client_)?advertise:)/.test(line) ||
    hosts.some((host) => line.endsWith(`=${host}`)) ||
    (programs.keptConsole === undefined && (file.includes("console") || line.includes("console")));
  return (await listOmissions(settings, draft)).filter((omission) => !isExpected(omission));
}

function retiredFolder(directory: string, { host, port }: Address): string {
  return join(directory, RETIRED_FOLDER, `${host.replaceAll(":", "_")}-${port}`);
}

/** Moves a server's folder away. Without one, leaves an empty folder as the record of its replacement. */
async function retire(folder: string | undefined, target: string): Promise<void> {
  // An address can be retired twice.
  if (folder !== undefined && existsSync(target)) await rename(target, `${target}.${Date.now()}`);
  await mkdir(target, { recursive: true });
  if (folder !== undefined) await rename(folder, target);
}

async function editFiles(folder: string, edit: (text: string) => string): Promise<void> {
  for (const name of [ENVIRONMENT_FILE, CONSOLE_ENVIRONMENT_FILE, "nats.conf"]) {
    const file = join(folder, name);
    if (!existsSync(file)) continue;
    await cp(file, `${file}.new`);
    await writeFile(`${file}.new`, edit(await readFile(file, "utf8")));
    await rename(`${file}.new`, file);
  }
}

/** Replaces one server's client and route URLs. */
function swapAddress(text: string, former: Address, next: Address): string {
  const urls = new Map([
    [natsUrl([former]), natsUrl([next])],
    [`nats-route://${routeAddress(former)}`, `nats-route://${routeAddress(next)}`],
  ]);
  return text.replaceAll(/nats(-route)?:\/\/[^\s,"]+/g, (url) => urls.get(url) ?? url);
}

function isSame(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}
