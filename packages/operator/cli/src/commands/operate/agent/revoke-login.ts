import { existsSync } from "node:fs";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { count, mapParallel, type Operator, unwrapResponse } from "@ringwall/client";
import {
  accountOf,
  contextFile,
  credentialsFile,
  keysIn,
  MAX_REVOKED_HOST_KEYS,
  planeOf,
  type Root,
  readContext,
  readRoot,
  withRevokedHostKeys,
  writeKeys,
} from "@ringwall/keys";
import { partitionOf } from "@ringwall/streams";
import type { RevokeAgentResponse } from "@ringwall/wire";
import { findContext } from "../../../connection/context.ts";
import { distributeAccounts } from "../../../connection/distribute-accounts.ts";
import { defaultKeysDirectories, requireRoot } from "../../../input/root-keys.ts";
import type { Session } from "../../../session.ts";

export const KEYS_HELP =
  "keys directory with the root keys (default: ./keys, or else the one of `ringwall server init`)";

/** Revokes a workload's agent in the registry, or notes that NATS refuses `refusedKeys`. Throws OperatorError. */
export async function revokeAgent(
  operator: Operator,
  id: string,
  refusedKeys: string[] = [],
): Promise<RevokeAgentResponse> {
  const place = { partition: partitionOf(id) };
  return unwrapResponse(
    "agent.revoke",
    await operator.call("agent.revoke", { id, refusedKeys }, place),
  );
}

/** Reads the root keys of this control plane. Throws OperatorError or KeysError. */
export async function requireOwnRoot(session: Session, directory: string): Promise<Root> {
  const root = await requireRoot(directory);
  if (isOwn(session, root)) return root;
  throw new OperatorError("usage", `${directory} has the keys of another control plane`);
}

/** Returns the first default keys directory that has the root keys of this control plane. */
export async function findOwnKeys(session: Session): Promise<string | undefined> {
  for (const directory of defaultKeysDirectories()) {
    try {
      const root = await readRoot(directory);
      if (root !== undefined && isOwn(session, root)) return directory;
    } catch {
      // A folder that nobody has named may hold anything, or be another user's.
    }
  }
  return undefined;
}

function isOwn({ globals }: Session, root: Root): boolean {
  const { publicKey } = planeOf(root, globals.prefix).control.key;
  return publicKey === accountOf(findContext(globals).keys());
}

/**
 * Revokes a revoked host's keys in NATS, which closes its connections, and notes that in its record.
 * Throws OperatorError or KeysError unless every server refuses all of them.
 */
export async function revokeLogin(
  session: Session,
  directory: string,
  id: string,
  { keys, sharedWith }: RevokeAgentResponse,
): Promise<void> {
  const own = await endLogins(session, directory, [id], keys);
  if (sharedWith.length > 0) {
    throw new OperatorError("refused", "other workloads use the same key", {
      lines: sharedWith,
      hint: "revoke those too, the last one with --keys",
    });
  }
  if (own.length === 0) {
    throw new OperatorError("refused", "the registrar knows no key of this host", {
      lines: ["It never joined, or its revocation did not record the key."],
      hint: "block the host from the NATS servers in your network",
    });
  }
}

/** Makes NATS refuse the keys of revoked hosts, and returns those keys. Throws OperatorError or KeysError. */
export async function endLogins(
  session: Session,
  directory: string,
  ids: readonly string[],
  keys: readonly string[],
): Promise<string[]> {
  const gateway = gatewayKey(directory);
  // An operator can admit a workload with any public key. The gateways' key would cut off every host.
  const own = keys.filter((key) => key !== gateway);
  if (own.length === 0) return own;
  await revokeKeys(session, directory, own);
  await mapParallel(ids, (id) => recordRefusal(session, id, own));
  return own;
}

async function revokeKeys(
  session: Session,
  directory: string,
  keys: readonly string[],
): Promise<void> {
  const { globals, out } = session;
  const context = findContext(globals);
  const former = await requireOwnRoot(session, directory);
  const nowMs = Date.now();
  const { root, dropped } = withRevokedHostKeys(former, globals.prefix, keys, nowMs);
  const url = globals.natsUrl ?? readContext(contextFile(join(directory, "admin"))).url;
  await writeKeys(directory, root, { url, nowMs });
  if (dropped > 0) {
    const oldest = count(dropped, "older key");
    out.warn(`NATS keeps ${MAX_REVOKED_HOST_KEYS} revoked keys, so ${oldest} can log in again`);
  }
  await distributeAccounts(session, { directory, root, url: context.url });
}

/** Only warns on failure, because the login has ended all the same. */
async function recordRefusal(session: Session, id: string, refusedKeys: string[]): Promise<void> {
  try {
    await revokeAgent(await session.operator(), id, refusedKeys);
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    session.out.warn(`the registry does not know that the login has ended: ${error.message}`);
  }
}

function gatewayKey(directory: string): string | undefined {
  const folder = join(directory, "agent-gateway");
  if (!existsSync(credentialsFile(folder, "agents"))) return undefined;
  return keysIn(folder, "agents")().key.publicKey;
}
