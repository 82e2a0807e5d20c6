import type { Account, RoleSigner } from "./account.ts";
import type { CertificateWithKey } from "./certificate.ts";
import { KeysError } from "./errors.ts";
import { KeyPair } from "./nkey.ts";
import { type AccountName, type Role, type RoleName, roles } from "./roles.ts";

/** The accounts of one control plane. */
export type Plane = Readonly<Record<AccountName, Account>>;

/**
 * All signing keys for one NATS deployment and its control planes. Holding them gives full control.
 */
export interface Root {
  readonly operator: KeyPair;
  readonly system: Account;
  /** The CA that signs the NATS servers' certificates. */
  readonly authority: CertificateWithKey;
  /** The control planes, by prefix. */
  readonly planes: ReadonlyMap<string, Plane>;
}

/**
 * The CA must outlive the hosts that trust it: server certificates are renewed, but the CA is not.
 */
const AUTHORITY_DAYS = 365 * 30;

/** Creates root keys for a NATS deployment with no control planes yet. */
export async function createRoot(nowMs: number): Promise<Root> {
  const { createAuthority } = await import("./certificate.ts");
  return {
    operator: KeyPair.create("operator"),
    system: createAccount("system", 0),
    authority: createAuthority("Ringwall NATS", { nowMs, days: AUTHORITY_DAYS }),
    planes: new Map(),
  };
}

/**
 * Returns the root with a control plane added or updated to this build's roles. A role whose
 * permissions changed gets an additional signing key, because changing an existing key's
 * permissions would disconnect all of its users.
 */
export function withPlane(root: Root, prefix: string): Root {
  const plane = root.planes.get(prefix) ?? {
    control: createAccount(`${prefix}-control`, -1),
    agents: createAccount(`${prefix}-agents`, 0),
  };
  const planes = new Map(root.planes);
  planes.set(prefix, {
    control: withRoles(plane.control, "control", prefix),
    agents: withRoles(plane.agents, "agents", prefix),
  });
  return { ...root, planes };
}

/** Returns a control plane's accounts. Throws KeysError `invalid-folder` if the root has none. */
export function planeOf(root: Root, prefix: string): Plane {
  const plane = root.planes.get(prefix);
  if (plane === undefined) {
    throw new KeysError(
      "invalid-folder",
      `the root keys were not created for the subject prefix "${prefix}"`,
    );
  }
  return plane;
}

/**
 * Returns the key that signs a role's new users. Throws KeysError `invalid-folder` if there is
 * none.
 */
export function signerOf(account: Account, role: RoleName): KeyPair {
  const signer = account.signers.findLast((each) => each.role === role);
  if (signer === undefined) {
    throw new KeysError("invalid-folder", `account ${account.name} has no key for role ${role}`);
  }
  return signer.key;
}

/** Returns the system account and the accounts of all control planes. */
export function accountsOf(root: Root): readonly Account[] {
  const planes = [...root.planes.values()].flatMap(({ control, agents }) => [control, agents]);
  return [root.system, ...planes];
}

function createAccount(name: string, storageBytes: number): Account {
  return { name, key: KeyPair.create("account"), storageBytes, signers: [], revoked: {} };
}

function withRoles(account: Account, name: AccountName, prefix: string): Account {
  const signers = [...account.signers];
  const all: readonly [string, Role][] = Object.entries(roles(prefix));
  for (const [role, { account: home, publish, subscribe, limits }] of all) {
    const permissions = { publish, subscribe, ...(limits && { limits }) };
    const newest = signers.findLast((each) => each.role === role);
    if (home === name && !isSame(newest, permissions)) {
      signers.push({ role, permissions, key: KeyPair.create("account") });
    }
  }
  return { ...account, signers };
}

function isSame(signer: RoleSigner | undefined, permissions: RoleSigner["permissions"]): boolean {
  const text = ({ publish, subscribe, limits }: RoleSigner["permissions"]) =>
    JSON.stringify([publish, subscribe, limits]);
  return signer !== undefined && text(signer.permissions) === text(permissions);
}
