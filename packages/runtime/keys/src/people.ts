import { createUser } from "./account.ts";
import { type AuthorScope, SCOPED_AUTHOR, scopeTags } from "./author-scope.ts";
import type { Credentials } from "./credentials.ts";
import type { PersonRole } from "./operations.ts";
import { planeOf, type Root, signerOf } from "./root.ts";

/**
 * Creates expiring credentials for a person. Throws KeysError if the root has no keys for `prefix`,
 * or none for the role. Throws RangeError if a role other than author has a scope.
 */
export function createPerson(
  root: Root,
  prefix: string,
  person: {
    readonly name: string;
    readonly role: PersonRole;
    readonly scope?: AuthorScope | undefined;
    readonly nowMs: number;
    readonly endsMs: number;
  },
): Credentials {
  const account = planeOf(root, prefix).control;
  const { role, scope, ...parts } = person;
  const { publicKey } = account.key;
  if (scope === undefined) return createUser(publicKey, signerOf(account, role), parts);
  if (role !== "author") throw new RangeError(`only an author can have a scope, not ${role}`);
  const tags = scopeTags(scope);
  return createUser(publicKey, signerOf(account, SCOPED_AUTHOR), { ...parts, tags });
}

/**
 * Returns the root with a control plane user revoked. Servers disconnect the user once they receive
 * the updated account JWT.
 */
export function withRevokedUser(root: Root, prefix: string, user: string, nowMs: number): Root {
  const plane = planeOf(root, prefix);
  const { control } = plane;
  const revoked = { ...control.revoked, [user]: nowMs };
  const planes = new Map(root.planes).set(prefix, { ...plane, control: { ...control, revoked } });
  return { ...root, planes };
}
