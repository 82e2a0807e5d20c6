import type { Account, RoleSigner } from "./account.ts";
import { KeyPair } from "./nkey.ts";
import type { RoleName } from "./roles.ts";
import { planeOf, type Root, signerOf } from "./root.ts";
import type { SignedRole } from "./signers.ts";

/**
 * How many previous signing keys stay valid. New keys folders are distributed before the next
 * rotation, so one is enough. Hosts need more because they may be offline for months, and the
 * registry authorizes each host individually anyway.
 */
const PREVIOUS_KEYS = 1;
const PREVIOUS_HOST_KEYS = 24;
const HOSTS: ReadonlySet<string> = new Set<SignedRole>(["agent", "join"]);

/**
 * Returns the root with a role's signing key rotated. Credentials signed by the previous key stay
 * valid until the next rotation, or for 24 rotations for hosts. `atOnce` invalidates them all
 * immediately, for example after a key theft. Throws KeysError `invalid-folder` for an unknown
 * control plane or role.
 */
export function withRotatedKey(root: Root, prefix: string, role: RoleName, atOnce: boolean): Root {
  const plane = planeOf(root, prefix);
  const home = plane.agents.signers.some((signer) => signer.role === role) ? "agents" : "control";
  signerOf(plane[home], role);
  const changed = { ...plane, [home]: rotateSigner(plane[home], role, atOnce) };
  return { ...root, planes: new Map(root.planes).set(prefix, changed) };
}

function rotateSigner(account: Account, role: RoleName, atOnce: boolean): Account {
  const own = account.signers.filter((signer) => signer.role === role);
  const former = own.at(-1);
  const next: RoleSigner[] =
    former === undefined ? [] : [{ ...former, key: KeyPair.create("account") }];
  const others = account.signers.filter((signer) => signer.role !== role);
  const kept = atOnce ? [] : own.slice(HOSTS.has(role) ? -PREVIOUS_HOST_KEYS : -PREVIOUS_KEYS);
  return { ...account, signers: [...others, ...kept, ...next] };
}
