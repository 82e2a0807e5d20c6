/**
 * A disposable host's user JWT names its origin. With that, the host can return after its record was
 * removed, and the control plane needs to remember nothing about the hosts that have gone.
 */
import { type Claims, tagValues } from "./token.ts";

/** The join token of a disposable host, and the key with which it first joined. */
export interface HostOrigin {
  readonly token: string;
  readonly machine: string;
}

/** Returns the tags of the JWT of a host that has this origin. */
export function originTags({ token, machine }: HostOrigin): string[] {
  return [`token:${token}`, `machine:${machine}`];
}

/** Returns the origin in a host's JWT, if the host is disposable. */
export function readOrigin(claims: Claims): HostOrigin | undefined {
  const [[token], [machine]] = [tagValues(claims, "token"), tagValues(claims, "machine")];
  return token === undefined || machine === undefined ? undefined : { token, machine };
}
