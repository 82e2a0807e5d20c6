import { existsSync } from "node:fs";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import {
  accountOf,
  contextFile,
  credentialsFile,
  keysIn,
  MAX_REVOKED_HOST_KEYS,
  planeOf,
  readContext,
  withRevokedHostKeys,
  writeKeys,
} from "@ringwall/keys";
import type { RevokeAgentResponse } from "@ringwall/wire";
import { findContext } from "../../../connection/context.ts";
import { distributeAccounts } from "../../../connection/distribute-accounts.ts";
import { requireRoot } from "../../../input/root-keys.ts";
import type { Session } from "../../../session.ts";

/**
 * Revokes a revoked host's keys in NATS, which closes its connections. Throws OperatorError or
 * KeysError unless every server refuses all of them.
 */
export async function revokeLogin(
  session: Session,
  directory: string,
  { keys, sharedWith }: RevokeAgentResponse,
): Promise<void> {
  const gateway = gatewayKey(directory);
  // An operator can admit a workload with any public key. The gateways' key would cut off every host.
  const own = keys.filter((key) => key !== gateway);
  if (own.length > 0) await revokeKeys(session, directory, own);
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

async function revokeKeys(
  session: Session,
  directory: string,
  keys: readonly string[],
): Promise<void> {
  const { globals, out } = session;
  const context = findContext(globals);
  const former = await requireRoot(directory);
  if (planeOf(former, globals.prefix).control.key.publicKey !== accountOf(context.keys())) {
    throw new OperatorError("usage", `${directory} has the keys of another control plane`);
  }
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

function gatewayKey(directory: string): string | undefined {
  const folder = join(directory, "agent-gateway");
  if (!existsSync(credentialsFile(folder, "agents"))) return undefined;
  return keysIn(folder, "agents")().key.publicKey;
}
