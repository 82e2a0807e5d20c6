import { createUser } from "./account.ts";
import { type AuthorScope, SCOPED_AUTHOR, scopeTags } from "./author-scope.ts";
import type { Credentials } from "./credentials.ts";
import type { PersonRole } from "./operations.ts";
import { planeOf, type Root, signerOf } from "./root.ts";
import type { Claims } from "./token.ts";

const ROLE_TAG = "role:";

/** Returns the tag that tells a holder their role. It grants nothing: the key that signs a JWT does. */
export function roleTag(role: string): string {
  return `${ROLE_TAG}${role}`;
}

/** Returns the role in a user JWT. Not all credentials have one. */
export function readRole({ nats: { tags } }: Claims): string | undefined {
  const all: readonly string[] = Array.isArray(tags) ? tags.map(String) : [];
  return all.find((tag) => tag.startsWith(ROLE_TAG))?.slice(ROLE_TAG.length);
}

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
  if (scope === undefined)
    return createUser(publicKey, signerOf(account, role), { ...parts, tags: [roleTag(role)] });
  if (role !== "author") throw new RangeError(`only an author can have a scope, not ${role}`);
  const tags = [...scopeTags(scope), roleTag(role)];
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
