import { fromBinary } from "@bufbuild/protobuf";
import { type Hello, UpSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { GatewayPair } from "../testing/gateway-pair.ts";
import { HOST } from "../testing/guest-scene.ts";

/** The first message of an agent of release 0.7.0, as NATS delivered it. */
const RECORDED =
  "EscBCXJrBtat7ndnGAYiBTAuNy4wUg8KB2JhY2tlbmQSBGZpbGVSFwoGa2VybmVsEg03LjMuMC1mYy12NzkzUhYKCnF1YXJhbnRpbmUSCGlzb2xhdGVzUhEKDWFsd2F5c19hY2NlcHQSAFIcCgthbHdheXNfc2VuZBINdWRwLzUzLHRjcC81M1IsChFhbHdheXNfc2VuZF9hZ2VudBIXdGNwLzI3NjkyLHVkcC81Myx0Y3AvNTNaCgoIMTAuMC4wLjFoAYIBAKgBAQ==";

function recordedHello(): Hello {
  const { body } = fromBinary(UpSchema, Buffer.from(RECORDED, "base64"));
  if (body.case !== "hello") throw new Error("the recording is no Hello");
  return body.value;
}

const OLD = recordedHello();

/** Connects an agent to the first of two gateways. */
function connect(hello: Hello, pair = new GatewayPair()): GatewayPair {
  pair.both(({ bench }) => bench.wait(1));
  pair.scenes[0].hello(null, HOST, hello);
  pair.run(2);
  return pair;
}

function listed({ scenes }: GatewayPair): string[][] {
  return scenes.map(({ bench }) =>
    bench.list({ unsupportedAgents: true }).workloads.map(({ agentVersion }) => agentVersion),
  );
}

it("every gateway lists an unsupported agent until it is upgraded", () => {
  const pair = connect(OLD);
  expect(listed(pair)).toEqual([["0.7.0"], ["0.7.0"]]);
  expect(listed(connect({ ...OLD, agentVersion: "0.8.0" }, pair))).toEqual([[], []]);
});

it("an unsupported agent is recognized although it has too many facts", () => {
  const facts = { ...OLD.facts, always_accept: "tcp/22,".repeat(1000) };
  expect(listed(connect({ ...OLD, facts }))).toEqual([["0.7.0"], ["0.7.0"]]);
});

it.each([
  ["a low version", "0.1.0", { backend: "ebpf", always_accept: "" }],
  ["no version", "", { kernel: "6.1.0" }],
  ["a version of its own form", "acme/0.1", { kernel: "6.1.0" }],
])("a third-party agent with %s is not listed", (_, agentVersion, facts) => {
  expect(listed(connect({ ...OLD, agentVersion, facts }))).toEqual([[], []]);
});
