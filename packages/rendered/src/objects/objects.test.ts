import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { EnforcementMode, GuestPushSchema, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  bodyDigest,
  canonical,
  describeSet,
  GuestDecoder,
  GuestEncoder,
  RenderedError,
  setsByDigest,
  withVersion,
} from "../index.ts";
import { policy, policyPair } from "../policies.arbitrary.ts";

/** An encoder and a decoder, with the wire between them. */
function connect() {
  const [encoder, decoder] = [new GuestEncoder(), new GuestDecoder()];
  let version = 0n;
  const encode = (bodies, gone = [], held = []) => {
    version += 1n;
    const rest = { epoch: 1n, version, inputs: undefined, instance: "", addresses: [] };
    const guests = Object.entries(bodies).map(([workload, policy]) => ({
      workload,
      policy,
      ...rest,
    }));
    const encoded = encoder.encode(guests, gone, held);
    const push = create(GuestPushSchema, { ...encoded, sets: encoded.sets.map(describeSet) });
    return fromBinary(GuestPushSchema, toBinary(GuestPushSchema, push));
  };
  const send = (bodies, gone = [], held = []) => {
    const push = encode(bodies, gone, held);
    const sets = new Map(held.flatMap((each) => [...setsByDigest(each)]));
    const guests = decoder.decode(push, (digest) => sets.get(digest));
    return {
      push,
      policies: Object.fromEntries(guests.map((each) => [each.workload, each.policy])),
    };
  };
  return { encode, decoder, send };
}

const bodyOf = (value) => withVersion(canonical(value), 0n);
const namesIn = ({ sets, rules, bodies }) => [...sets, ...rules, ...bodies].map(({ name }) => name);

function allowing(...rules: [id: string, port: number, peers: string[]][]) {
  const inboundRules = rules.map(([id, port, peerCidrs]) => {
    return {
      ruleId: `${id}/tcp`,
      protocol: Protocol.TCP,
      ports: [{ start: port, end: port }],
      peerCidrs,
    };
  });
  return bodyOf(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED, inboundRules }));
}

const hosts = (count: number) => Array.from({ length: count }, (_, at) => `10.0.0.${at}/32`);

describe("the laws of named objects", () => {
  const guest = fc.constantFrom("a", "b", "c", "d");
  const change = fc.record({
    bodies: fc.dictionary(guest, fc.nat()),
    gone: fc.subarray(["a", "b", "c", "d"]),
  });
  const history = fc.tuple(
    fc.array(policyPair, { minLength: 1, maxLength: 3 }),
    fc.array(change, { maxLength: 12 }),
  );

  it("give each guest the policy that was sent, and leave no object behind", () => {
    fc.assert(
      fc.property(history, ([pairs, changes]) => {
        const pool = pairs.flatMap((pair) => Object.values(pair).map(bodyOf));
        const { send } = connect();
        const names = new Set();
        for (const { bodies, gone } of [...changes, { bodies: {}, gone: ["a", "b", "c", "d"] }]) {
          const sent = Object.entries(bodies).map(([id, at]) => [id, pool[at % pool.length]]);
          const { push, policies } = send(Object.fromEntries(sent), gone);
          expect(policies).toEqual(Object.fromEntries(sent));
          for (const name of push.dropped) expect(names.delete(name)).toBe(true);
          for (const name of namesIn(push)) names.add(name);
        }
        expect(names.size).toBe(0);
      }),
    );
  });

  it("send no object for an equal policy", () => {
    fc.assert(
      fc.property(policy, (value) => {
        const { send } = connect();
        const first = send({ a: bodyOf(value) });
        const { push, policies } = send({ a: bodyOf(structuredClone(value)) });
        expect([namesIn(push), push.dropped, push.heads]).toEqual([[], [], []]);
        expect(policies.a).toBe(first.policies.a);
      }),
    );
  });

  it("send no members that the receiver holds in another policy", () => {
    fc.assert(
      fc.property(policy, (value) => {
        const body = bodyOf(value);
        const { push, policies } = connect().send({ a: body }, [], [body]);
        expect(push.sets.flatMap(({ added }) => added)).toEqual([]);
        expect(bodyDigest(policies.a)).toBe(bodyDigest(body));
      }),
    );
  });
});

describe("a change that all of 50 bodies share", () => {
  const fleet = (port: number, peers: string[]) =>
    Object.fromEntries(
      hosts(50).map((own, at) => [
        `g${at}`,
        allowing([`own-${at}`, 80, [own]], ["shared", port, peers]),
      ]),
    );

  it("is one set for a peer, and one rule for a port", () => {
    const { send } = connect();
    const first = send(fleet(443, hosts(20)));
    const peer = send(fleet(443, hosts(21)));
    expect(peer.push).toMatchObject({ sets: [{ added: ["10.0.0.20/32"] }], rules: [], bodies: [] });
    const port = send(fleet(444, hosts(21)));
    expect(port.push).toMatchObject({
      sets: [],
      rules: [{}],
      bodies: [],
      heads: [],
      advances: [{}],
    });
    expect(port.policies.g7.inboundRules[0]).toBe(first.policies.g7.inboundRules[0]);
    expect(port.policies.g7.inboundRules[1]).toBe(port.policies.g8.inboundRules[1]);
  });

  it("leaves the old objects to a guest that it does not reach", () => {
    const { send } = connect();
    const before = fleet(443, hosts(20));
    send(before);
    const { g0: _left, ...others } = fleet(444, hosts(21));
    send(others);
    const { push, policies } = send({ g0: before.g0 });
    expect([namesIn(push), policies.g0]).toEqual([[], before.g0]);
  });
});

describe("a decoder", () => {
  const bodies = (size: number) => ({
    a: allowing(["a", 80, hosts(size)]),
    b: allowing(["b", 80, []]),
  });

  it("fails only the bodies that use a damaged set", () => {
    const { encode, decoder, send } = connect();
    send(bodies(20));
    const push = encode(bodies(21));
    push.sets[0].added.push("10.6.6.6/32");
    const [a, b] = decoder.decode(push);
    expect([a.policy, b.policy]).toEqual([expect.any(RenderedError), bodies(21).b]);
  });

  it("reads nothing after a missing push, until one starts over", () => {
    const { encode, decoder, send } = connect();
    send(bodies(20));
    const [lost, next] = [encode(bodies(21)), encode(bodies(22))];
    for (const push of [next, lost]) expect(() => decoder.decode(push)).toThrow(/builds on/);
    expect(decoder.decode(connect().encode(bodies(22)))[0].policy).toEqual(bodies(22).a);
  });

  it("refuses another host's advance", () => {
    const [own, other] = [connect(), connect()];
    own.send({ mine: bodies(20).a });
    other.send({ theirs: bodies(20).a });
    expect(() => own.decoder.decode(other.encode({ theirs: bodies(21).a }))).toThrow(/digest/);
  });
});
