import { create } from "@bufbuild/protobuf";
import { isReadableAddress, usableAddresses } from "@ringwall/endpointmeta";
import { containsCidr } from "@ringwall/policy";
import { type RowProblem, RowProblemSchema } from "@ringwall/wire";
import type { ParseResult } from "./parse-result.ts";
import type { Scopes } from "./scopes.ts";

/**
 * Parses a report's addresses. Those that no peer could use (loopback, link-local, …) are dropped
 * silently. Malformed ones, and those outside the scope or `subnets`, are refused and reported.
 */
export function readAddresses(
  reported: readonly string[],
  namespace: string,
  scopes: Scopes,
  subnets: readonly string[],
): ParseResult<string> {
  const usable = usableAddresses(reported);
  const values = usable.filter(
    (address) =>
      scopes.allowsAddress(namespace, address) &&
      (subnets.length === 0 || subnets.some((subnet) => containsCidr(subnet, address))),
  );
  if (values.length === reported.length) return { values: usable, problems: [] };
  const problems = usable
    .filter((address) => !values.includes(address))
    .map((address) => foreignAddress(address, namespace));
  return { values, problems: [...unreadableAddresses(reported), ...problems] };
}

/**
 * Returns a problem for each malformed address, so that the reporter does not assume it took
 * effect.
 */
export function unreadableAddresses(reported: readonly string[]): RowProblem[] {
  return reported
    .filter((text) => !isReadableAddress(text))
    .map((value) => {
      const message = `${JSON.stringify(value)} is not an IP address; use a form such as 10.0.0.1 or 2001:db8::1`;
      return create(RowProblemSchema, {
        code: "address_unreadable",
        value,
        message,
        refused: true,
      });
    });
}

function foreignAddress(value: string, namespace: string): RowProblem {
  const message = `address ${value} is outside the subnets of scope ${namespace} or of the join token; widen them or correct the host`;
  return create(RowProblemSchema, { code: "address_not_allowed", value, message, refused: true });
}
