import { existsSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { findDefaultKeys } from "@ringwall/installation";
import {
  type ConnectionFlags,
  type Context,
  type ContextFiles,
  folderFiles,
  KeysError,
  readContextFiles,
  resolveContext,
  standaloneFiles,
} from "@ringwall/keys";
import type { Globals } from "../globals.ts";

/** Admin credentials of `ringwall dev`, relative to the directory in which it was started. */
export const DEV_KEYS = ".ringwall/dev/keys/admin";

/**
 * Returns how to connect: with `--context`, else with `--nats-creds`, else with the keys that
 * `ringwall dev` left in this directory or a parent, else with the admin context of
 * `ringwall server init`. The `--nats-*` flags override single parts.
 * Throws OperatorError `usage` if there are no credentials.
 */
export function findContext(options: Pick<Globals, "context"> & ConnectionFlags): Context {
  try {
    const { context, natsCreds } = options;
    if (context !== undefined) return resolveContext(readNamedContext(context, options), options);
    const files = natsCreds
      ? standaloneFiles(natsCreds)
      : readNamedContext(defaultFolder(), options);
    return resolveContext(files, options);
  } catch (error) {
    if (!(error instanceof KeysError)) throw error;
    throw new OperatorError("usage", error.message, {
      hint: "--context takes the name or the file of a NATS context, or a folder of keys",
    });
  }
}

function readNamedContext(context: string, flags: ConnectionFlags): ContextFiles {
  const place = /[/.]/.test(context) ? resolve(context) : findByName(context);
  return isDirectory(place) ? folderFiles(place, "control", flags) : readContextFiles(place);
}

/** A NATS context takes precedence over a folder of keys with the same name. */
function findByName(name: string): string {
  const file = join(natsContextDirectory(), `${name}.json`);
  if (existsSync(file)) return file;
  if (isDirectory(name)) return resolve(name);
  throw new KeysError(
    "invalid-folder",
    `context "${name}" can't be read: neither ${file} nor the folder ./${name} exists`,
  );
}

/** Returns the directory in which the NATS CLI stores its contexts. */
function natsContextDirectory(): string {
  const config = process.env.XDG_CONFIG_HOME || join(homedir(), ".config");
  return join(config, "nats", "context");
}

function findDevKeys(from: string): string | undefined {
  for (let place = from; ; place = dirname(place)) {
    const folder = join(place, DEV_KEYS);
    // Require our own uid. Otherwise another user with write access to a parent directory, such as
    // /tmp, could plant keys that redirect the CLI to their control plane.
    if (isDirectory(folder) && statSync(folder).uid === process.getuid?.()) return folder;
    if (dirname(place) === place) return undefined;
  }
}

function defaultFolder(): string {
  const dev = findDevKeys(process.cwd());
  if (dev !== undefined) return dev;
  const keys = findDefaultKeys();
  if (keys !== undefined) {
    const admin = join(keys, "admin");
    if (isDirectory(admin)) return admin;
    throw new OperatorError("usage", `the default context ${admin} is missing or not readable`, {
      hint: "run as its owner, or select your own context with --context or RINGWALL_CONTEXT",
    });
  }
  throw new OperatorError("usage", "no control plane is configured", {
    hint: "select one with --context or RINGWALL_CONTEXT; `ringwall dev` runs one here",
  });
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
