import { create } from "@bufbuild/protobuf";
import { canonicalAddress, usableAddresses } from "@ringwall/endpointmeta";
import { isWildcardAddress } from "@ringwall/policy";
import {
  Protocol,
  type PublishedPort,
  PublishedPortSchema,
  type ReportWorkloadRequest,
  type WorkloadRecord,
} from "@ringwall/wire";
import { REPORT_LIMITS } from "./limits.ts";

const PROTOCOLS: readonly Protocol[] = [Protocol.TCP, Protocol.UDP, Protocol.SCTP];

/**
 * Returns what a host's report says about how other machines see its guest, whose accepted addresses
 * are `addresses`. Ports that no other machine can call, such as those on loopback, are left out.
 */
export function readLocality(
  request: ReportWorkloadRequest,
  guest: WorkloadRecord,
  addresses: readonly string[],
): Pick<WorkloadRecord, "localAddresses" | "publishedPorts"> {
  const undecided = new Set(usableAddresses(request.undecidedAddresses));
  const local = new Set([
    ...usableAddresses(request.localAddresses),
    ...guest.localAddresses.filter((address) => undecided.has(address)),
  ]);
  return {
    localAddresses: addresses.filter((address) => local.has(address)),
    // Refusing the report for a wide range of ports would keep the guest's old addresses in force.
    publishedPorts: request.publishedPorts
      .flatMap((port) => readPort(port, addresses) ?? [])
      .slice(0, REPORT_LIMITS.publishedPorts),
  };
}

function readPort(reported: PublishedPort, own: readonly string[]): PublishedPort | undefined {
  const { protocol, hostPort, port } = reported;
  const hostAddress = isWildcardAddress(reported.hostAddress)
    ? reported.hostAddress
    : canonicalAddress(reported.hostAddress);
  const addresses = usableAddresses(reported.addresses).filter((each) => own.includes(each));
  const isValid = PROTOCOLS.includes(protocol) && isPort(hostPort) && isPort(port);
  if (!isValid || hostAddress === undefined || addresses.length === 0) return undefined;
  return create(PublishedPortSchema, { protocol, hostAddress, hostPort, port, addresses });
}

function isPort(port: number): boolean {
  return port >= 1 && port <= 65_535;
}
