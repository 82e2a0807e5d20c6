import { create } from "@bufbuild/protobuf";
import { isReadableAddress, usableAddresses } from "@ringwall/endpointmeta";
import { containsCidr } from "@ringwall/render";
import { type RowProblem, RowProblemSchema } from "@ringwall/wire";
import type { Reading } from "./report-rows.ts";
import type { Scopes } from "./scopes.ts";

/**
 * Reads the addresses of a report: those that no peer could use (loopback, link-local, …) are
 * dropped silently, foreign ones and what is no address are refused and reported.
 */
export function readAddresses(
  reported: readonly string[],
  namespace: string,
  scopes: Scopes,
  subnets: readonly string[],
): Reading<string> {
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

/** A problem for each text that is no address: whoever reports it believes that it counts. */
export function unreadableAddresses(reported: readonly string[]): RowProblem[] {
  return reported
    .filter((text) => !isReadableAddress(text))
    .map((value) => {
      const message = `${JSON.stringify(value)} is no address; write one such as 10.0.0.1 or 2001:db8::1`;
      return create(RowProblemSchema, {
        code: "address_unreadable",
        value,
        message,
        refused: true,
      });
    });
}

function foreignAddress(value: string, namespace: string): RowProblem {
  const message = `address ${value} lies in no subnet of scope ${namespace} or of its join token; widen them or correct the host`;
  return create(RowProblemSchema, { code: "address_not_allowed", value, message, refused: true });
}
