import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { formatIp, ipOfBytes } from "@ringwall/addresses";
import {
  AgentRuntime,
  type AgentTransport,
  type AlwaysAccept,
  createFlowSource,
  FileStore,
} from "@ringwall/agent";
import { inNetns, runTool } from "@ringwall/devenv";
import { bodyDigest, type Canonical } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import {
  DownSchema,
  type Flow,
  FlowAnswer,
  type FlowGap,
  type FlowPage,
  FlowVerdict,
  type Heartbeat,
  UpSchema,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Machine } from "./machine.ts";

/** Flow polling and heartbeat intervals, shorter than the defaults to keep tests fast. */
const PACE = { readMs: 200, beatMs: 1000 };
const SUBJECTS = { hello: "hello", down: "down", up: () => "up" };

/** A reported flow in a form that is easy to assert on. */
export interface SeenText {
  readonly count: number;
  readonly open: number;
  readonly verdict: string;
  readonly answer: string;
}

/** Runs a machine's agent against a fake gateway that collects the flow pages it sends. */
export class Witness implements AgentTransport, AsyncDisposable {
  readonly #agents = new AgentRuntime({ agentVersion: "test", subjects: () => SUBJECTS });
  /** The parts of the latest page for each day. */
  readonly #pages = new Map<number, readonly FlowPage[]>();
  #take: (payload: Uint8Array) => void = () => undefined;
  readonly #pace: typeof PACE;
  #session = 0n;
  heartbeat: Heartbeat | undefined;

  private constructor(pace: typeof PACE) {
    this.#pace = pace;
  }

  /** Starts the agent with `policy` in force and waits until it collects flows. */
  static async start(
    machine: Machine,
    policy: Canonical<WorkloadPolicy>,
    alwaysAccept: readonly AlwaysAccept[] = [],
    pace = PACE,
  ): Promise<Witness> {
    const witness = new Witness(pace);
    const { host, backend, directory } = machine;
    const workload = host.name;
    const store = new FileStore(workload, directory);
    const digest = bodyDigest(policy);
    await store.save({ workload, epoch: 1n, digest, inputs: undefined, policy });
    const source = await createFlowSource({
      workload,
      alwaysAccept,
      stateDir: directory,
      nft: inNetns(host.netns, ["nft"]),
      localAddresses: () => host.addresses,
      readProc: (path) => {
        const [ip = "ip", ...args] = inNetns(host.netns, ["cat", path]);
        return runTool(ip, args);
      },
    });
    const flows = { ...source, readMs: pace.readMs };
    await witness.#agents.add({ workload, store, backend, flows });
    witness.#agents.open([witness]);
    const isCounting = () => (witness.heartbeat?.flowsUntilUnixS ?? 0n) > 0n;
    await eventually("the kernel counts", isCounting, Boolean, 30_000);
    return witness;
  }

  publish(_subject: string, payload: Uint8Array): void {
    const { body } = fromBinary(UpSchema, payload);
    if (body.case === "hello") {
      this.#session += 1n;
      const value = {
        nonce: body.value.nonce,
        gateway: "gw",
        heartbeatIntervalMs: this.#pace.beatMs,
      };
      this.#say({ case: "helloAck", value });
    } else if (body.case === "heartbeat") {
      this.heartbeat = body.value;
      this.#say({ case: "pulse", value: { lastSeq: 1n } });
    } else if (body.case === "flows") {
      const { day, id } = body.value;
      const former = this.#pages.get(day) ?? [];
      this.#pages.set(day, [...former.filter((part) => part.id === id), body.value]);
      this.#say({ case: "flowsStored", value: { day, id } });
    }
  }

  flush(): void {}

  subscribe(_subject: string, take: (payload: Uint8Array) => void): () => void {
    this.#take = take;
    return () => undefined;
  }

  onReconnect(): void {}

  /** True if all parts of all pages have arrived. */
  get isWhole(): boolean {
    return [...this.#pages.values()].every((parts) => parts.length === parts[0]?.parts);
  }

  /** Gaps of all days. */
  get gaps(): readonly FlowGap[] {
    return [...this.#pages.values()].flatMap(([page]) => page?.gaps ?? []);
  }

  /** Reported flows, keyed by source, protocol and port, such as `10.1.0.2/32 6 80`. */
  get flows(): ReadonlyMap<string, SeenText> {
    const flows = [...this.#pages.values()].flat().flatMap((page) => page.flows);
    return new Map(flows.map((flow) => [keyText(flow), seenText(flow)]));
  }

  /** Waits until the flow is reported and satisfies `isDone`. */
  async told(key: string, isDone: (seen: SeenText) => boolean = () => true): Promise<SeenText> {
    await eventually(
      `${key} is told of`,
      () => this.flows.get(key),
      (found) => found !== undefined && isDone(found),
      30_000,
    );
    const seen = this.flows.get(key);
    if (seen === undefined) throw new Error(`${key} is not told of`);
    return seen;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#agents.stop();
  }

  #say(body: NonNullable<Parameters<typeof create<typeof DownSchema>>[1]>["body"]): void {
    const [workloadId = ""] = this.#agents.statuses().map(({ workload }) => workload);
    const down = create(DownSchema, {
      workloadId,
      session: this.#session,
      seq: 1n,
      ...(body && { body }),
    });
    queueMicrotask(() => this.#take(toBinary(DownSchema, down)));
  }
}

function keyText({ source, prefixLength, protocol, port }: Flow): string {
  return `${formatIp(ipOfBytes(source))}/${prefixLength} ${protocol} ${port}`;
}

function seenText({ connections, open, verdict, answer }: Flow): SeenText {
  return {
    count: Number(connections),
    open,
    verdict: nameOf(FlowVerdict, verdict),
    answer: nameOf(FlowAnswer, answer),
  };
}

function nameOf(names: Readonly<Record<string, number>>, value: number): string {
  return Object.entries(names).find(([, each]) => each === value)?.[0] ?? `${value}`;
}
