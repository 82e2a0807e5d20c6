import type { RowSpec } from "@ringwall/policy";
import { parseDialledPort, type SplitPort } from "@ringwall/routes";
import { protocolName } from "@ringwall/wire";
import { type ServedPort, servedPorts } from "./served.ts";

/** Returns the ports that a split can use on a row. With a `port`, that is the one behind its backend port, if any. */
export function portsOfSplit(row: RowSpec, port: SplitPort | undefined): ServedPort[] {
  if (port === undefined) return servedPorts(row);
  if (port.invalid !== undefined) return [];
  const dialled = parseDialledPort(port.dialled);
  const listed = (row.backendPorts ?? []).map((each) => ({
    ...each,
    protocol: protocolName(each.protocol),
  }));
  const target = [...listed, ...servedPorts(row)].find(
    ({ protocol, servicePort }) => protocol === dialled.protocol && servicePort === port.backend,
  )?.port;
  return target ? [{ ...dialled, port: target }] : [];
}

/** Returns a text that is equal for two splits only if `portsOfSplit` treats them alike. */
export function splitPortKey(port: SplitPort | undefined): string {
  return port === undefined ? "" : `${port.dialled}:${port.invalid === undefined && port.backend}`;
}
