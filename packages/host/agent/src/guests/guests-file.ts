import { normalizeCidr, parseIp, parseLength } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import { CHECK_SEND_ANNOTATION, isServiceKey } from "@ringwall/endpointmeta";
import { decodeText, isMapping, readYamlValues } from "@ringwall/text-formats";
import { isWorkloadId } from "@ringwall/wire";
import { readAnnotationValues } from "../endpoint/description.ts";
import { canonicalAddress, type LocalGuest } from "./bindings.ts";

const GUESTS_FILE_LIMIT_BYTES = 1024 * 1024;
/** Keeps a guest's report within one message. */
const SERVING_LIMIT_CHARACTERS = 32 * 1024;
const MAX_ERRORS_SHOWN = 5;
const EXAMPLE = '"db-1: 192.168.122.10"';

/** Unspecified, loopback and multicast addresses, and the IPv4 broadcast address. */
const NOT_UNICAST = /^(0\.|127\.|22[4-9]\.|23\d\.|255\.255\.255\.255$|::1?$|ff[0-9a-f]{2}:)/;

/**
 * Parses a guests file (`--guests`): a YAML or JSON map from workload ids to one or more addresses, or
 * to `{ addresses, services, annotations }`. The annotations can be a map from each service to its own.
 * Throws AgentError `option-invalid`, with the file's `name` and its validation errors.
 */
export function parseGuestsFile(name: string, bytes: Uint8Array): readonly LocalGuest[] {
  const invalid = (errors: readonly string[]) => {
    const more = errors.length - MAX_ERRORS_SHOWN;
    const visible = [...errors.slice(0, MAX_ERRORS_SHOWN), ...(more > 0 ? [`${more} more`] : [])];
    return new AgentError("option-invalid", `${name}: ${visible.join("; ")}`);
  };
  if (bytes.length > GUESTS_FILE_LIMIT_BYTES) {
    throw invalid([`has ${bytes.length} bytes; the limit is ${GUESTS_FILE_LIMIT_BYTES}`]);
  }
  const text = decodeText(bytes);
  if (!text.ok) throw invalid([`line ${text.line}: ${text.reason}`]);
  const { values, problems } = readYamlValues(text.value);
  if (problems.length > 0) {
    // The parser can quote a value, and the error reaches the control plane.
    const mayHavePassword = text.value.includes(CHECK_SEND_ANNOTATION);
    throw invalid(
      problems.map(
        ({ line, message }) => `line ${line}: ${mayHavePassword ? "not valid YAML" : message}`,
      ),
    );
  }
  const [document, ...others] = values.filter((value) => value !== null);
  // A file is also empty while a program rewrites it, which must not unbind every guest.
  if (document === undefined) throw invalid(["is empty; write {} if there are no guests"]);
  if (others.length > 0) throw invalid(["has several YAML documents; remove the --- between them"]);
  if (!isMapping(document)) {
    throw invalid([`must map workload ids to addresses, such as ${EXAMPLE}`]);
  }
  const errors: string[] = [];
  const holders = new Map<string, string>();
  const guests = Object.entries(document).map(([workload, value]): LocalGuest => {
    if (!isWorkloadId(workload)) {
      errors.push(`the workload id "${workload}" must be 1 to 64 characters from [a-z0-9_-]`);
    }
    const { addresses, serving } = parseEntry(value, (error) =>
      errors.push(`${workload}: ${error}`),
    );
    for (const address of addresses) {
      const holder = holders.get(address);
      if (holder !== undefined) errors.push(`${holder} and ${workload} both have ${address}`);
      holders.set(address, workload);
    }
    return {
      key: workload,
      workload,
      instance: "",
      addresses,
      isExempt: false,
      ...(serving && { serving }),
    };
  });
  if (errors.length > 0) throw invalid(errors);
  return guests;
}

function parseEntry(
  value: unknown,
  report: (error: string) => void,
): { addresses: readonly string[]; serving?: LocalGuest["serving"] } {
  if (!isMapping(value)) return { addresses: parseAddresses(value, report) };
  const { addresses, services: listed = [], annotations: given = {}, ...others } = value;
  for (const key of Object.keys(others)) {
    report(`unknown key "${key}"; the keys are addresses, services and annotations`);
  }
  const services = [listed].flat().map(String);
  for (const service of services.filter((each) => !isServiceKey(each))) {
    report(`the service "${service}" must be written as namespace/service`);
  }
  if (!isMapping(given)) report("annotations must be a map");
  const annotations = readAnnotationValues(isMapping(given) ? given : {}, report);
  if (JSON.stringify([services, given]).length > SERVING_LIMIT_CHARACTERS) {
    report(`services and annotations may have ${SERVING_LIMIT_CHARACTERS} characters in all`);
  }
  if (services.length === 0 && isMapping(given) && Object.keys(given).length > 0)
    report("annotations need services");
  const serving = services.length > 0 ? { services, ...annotations } : undefined;
  return { addresses: parseAddresses(addresses, report), serving };
}

function parseAddresses(value: unknown, report: (error: string) => void): readonly string[] {
  const items: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (!items.every((item) => typeof item === "string")) {
    report("expected an address or a list of addresses; write [] for a guest that is not running");
    return [];
  }
  const addresses = new Set<string>();
  for (const text of items.flatMap((item) => item.split(/[\s,]+/)).filter(Boolean)) {
    const address = canonicalAddress(text);
    const error = address === undefined ? "is not an IP address" : checkAddress(text, address);
    if (error !== undefined) report(`"${text}" ${error}`);
    else if (address !== undefined) addresses.add(address);
  }
  return [...addresses];
}

/** Allows a prefix length as `ip address` prints it, but not a whole network. */
function checkAddress(text: string, address: string): string | undefined {
  if (NOT_UNICAST.test(address)) return "cannot be a guest's address";
  const slash = text.indexOf("/");
  if (slash < 0) return undefined;
  const bits = (parseIp(text.slice(0, slash))?.length ?? 0) * 16;
  const length = parseLength(text, slash + 1, bits);
  if (length < 0) return "has an invalid prefix length";
  const isNetwork = length < bits - 1 && normalizeCidr(text) === `${address}/${length}`;
  return isNetwork ? "is a network; list each address of the guest" : undefined;
}
