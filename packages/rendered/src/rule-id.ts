import { type Protocol, parseProtocol, protocolName } from "@ringwall/wire";
import { RenderedError } from "./errors.ts";
import { withoutQuarantineRole } from "./quarantine-role.ts";

/** A rule of the receiver tier has the id of the deny that it stands for, and a hash of its ports. */
const RECEIVER_ID = /^receiver:(.+):[0-9a-f]+$/;

/** Begins the rendered id of a grant's rule, which takes nothing away from other peers. */
export const GRANT_PREFIX = "grant:";

/** True for a rule that `ringwall allow` made. */
export function isGrantRule({ id }: { readonly id: string }): boolean {
  return id.startsWith(GRANT_PREFIX);
}

/** The parts of a rendered rule's id. */
export interface Provenance {
  /** Id of the authored rule. */
  readonly authoredId: string;
  readonly protocol: Protocol;
}

/** Builds the id of a rendered rule: `<authored id>/<protocol>`, for example `sql/tcp` or `ospf/ip-89`. */
export function ruleId(authoredId: string, protocol: Protocol): string {
  return `${authoredId}/${protocolName(protocol)}`;
}

/**
 * Splits a rule id at its first `/`. The protocol is case-insensitive.
 *
 * @throws RenderedError `provenance` if the authored id is empty or the protocol is unknown
 */
export function provenance(id: string): Provenance {
  const slash = id.indexOf("/");
  // Upper-casing first also folds letters such as the dotless i.
  const suffix = id
    .slice(slash + 1)
    .toUpperCase()
    .toLowerCase();
  const protocol = slash > 0 ? parseProtocol(suffix) : undefined;
  if (protocol === undefined || protocolName(protocol) !== suffix) {
    throw new RenderedError(
      "provenance",
      `rule id "${id}" is not "<authored id>/<protocol>": it was not rendered from a rule`,
    );
  }
  return { authoredId: authoredIdOf(id), protocol };
}

/** Returns the authored part of a rendered rule's id. Unlike `provenance`, it accepts any text. */
export function authoredIdOf(id: string): string {
  const whole = id.split("/", 1)[0] ?? "";
  if (isGrantRule({ id })) return whole.slice(GRANT_PREFIX.length);
  return RECEIVER_ID.exec(whole)?.[1] ?? withoutQuarantineRole(whole);
}
