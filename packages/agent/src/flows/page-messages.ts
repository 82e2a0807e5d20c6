import { create } from "@bufbuild/protobuf";
import { bytesOfIp, formatIp, ipOfBytes, parseIp } from "@ringwall/addresses";
import {
  EnforcementMode,
  type Flow,
  type FlowPage,
  FlowPageSchema,
  FlowSchema,
  FlowVerdict,
} from "@ringwall/wire";
import { digestBytes } from "../digest.ts";
import type { PolicyRecord } from "../record.ts";
import { DayPage, type ObservedFlow } from "./day-page.ts";
import type { FlowEvaluation } from "./evaluate-flows.ts";
import type { FlowKey } from "./parse-flow-table.ts";

/** Target size of a part. It leaves room for the other fields within the 192 KiB limit. */
const PART_BYTES = 160 * 1024;
/** Upper bound for the encoded size of a flow, excluding its rule id. */
const FLOW_BYTES = 80;
const DETAIL_LIMIT = 256;
const NOT_EVALUATED: FlowEvaluation = { verdict: FlowVerdict.UNSPECIFIED, ruleId: "" };

/** A policy and its verdicts on a page's flows, in page order. */
export interface PageVerdicts {
  readonly record: PolicyRecord;
  readonly judgements: readonly FlowEvaluation[];
}

/** Encodes a page as one or more size-limited messages. Pass `judged` if a policy is installed. */
export function encodePageParts(
  page: DayPage,
  id: bigint,
  judged?: PageVerdicts,
): readonly FlowPage[] {
  const parts: { flows: Flow[]; rules: Map<string, number>; bytes: number }[] = [];
  let index = 0;
  for (const flow of page.flows.values()) {
    const { verdict, ruleId } = judged?.judgements[index] ?? NOT_EVALUATED;
    index += 1;
    let part = parts.at(-1);
    if (part === undefined || part.bytes > PART_BYTES) {
      part = { flows: [], rules: new Map(), bytes: 0 };
      parts.push(part);
    }
    if (ruleId !== "" && !part.rules.has(ruleId)) {
      part.rules.set(ruleId, part.rules.size + 1);
      part.bytes += ruleId.length * 3;
    }
    part.bytes += FLOW_BYTES;
    part.flows.push(encodeFlow(flow, verdict, part.rules.get(ruleId) ?? 0));
  }
  if (parts.length === 0) parts.push({ flows: [], rules: new Map(), bytes: 0 });
  return parts.map(({ flows, rules }, part) => ({
    ...encodePageHeader(page, judged?.record),
    id,
    part,
    parts: parts.length,
    flows,
    ruleIds: [...rules.keys()],
  }));
}

/** Decodes a page from its message. */
export function decodePage(message: FlowPage): DayPage {
  const { day, fromUnixS, untilUnixS, flows, gaps } = message;
  const page = new DayPage(day, Number(fromUnixS), Number(untilUnixS));
  for (const flow of flows) {
    const seen = page.flow(decodeFlowKey(flow), Number(flow.firstUnixS));
    seen.connections = Number(flow.connections);
    seen.open = flow.open;
    seen.lastS = Number(flow.lastUnixS);
    seen.answer = flow.answer;
  }
  for (const { kind, fromUnixS: from, toUnixS: to, lost, detail } of gaps) {
    page.addGap({ kind, fromS: Number(from), toS: Number(to), lost: Number(lost), detail });
  }
  return page;
}

/** Converts a flow's source prefix, protocol and port to protobuf fields. */
export function encodeFlowKey({ source, length, protocol, port }: FlowKey) {
  return { source: bytesOfIp(parseIp(source) ?? []), prefixLength: length, protocol, port };
}

/** Reads a flow's source prefix, protocol and port from its protobuf message. */
export function decodeFlowKey({ source, prefixLength, protocol, port }: Flow): FlowKey {
  return { source: formatIp(ipOfBytes(source)), length: prefixLength, protocol, port };
}

function encodeFlow(flow: ObservedFlow, verdict: FlowVerdict, rule: number): Flow {
  const { key, connections, open, firstS, lastS, answer } = flow;
  return create(FlowSchema, {
    ...encodeFlowKey(key),
    connections: BigInt(connections),
    open,
    answer,
    verdict,
    rule,
    firstUnixS: BigInt(firstS),
    lastUnixS: BigInt(lastS),
  });
}

function encodePageHeader({ day, fromS, untilS, gaps }: DayPage, record: PolicyRecord | undefined) {
  return create(FlowPageSchema, {
    day,
    fromUnixS: BigInt(fromS),
    untilUnixS: BigInt(untilS),
    gaps: gaps.map(({ kind, fromS: from, toS: to, lost, detail }) => ({
      kind,
      fromUnixS: BigInt(from),
      toUnixS: BigInt(to),
      lost: BigInt(lost),
      detail: detail.slice(0, DETAIL_LIMIT / 3),
    })),
    epoch: record?.epoch ?? 0n,
    version: record?.policy.version ?? 0n,
    digest: record === undefined ? new Uint8Array() : digestBytes(record.digest),
    mode: record?.policy.mode ?? EnforcementMode.UNSPECIFIED,
  });
}
