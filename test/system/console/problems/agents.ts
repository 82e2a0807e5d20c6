/** Variants of the agent, for `GuestHost.start`. */
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { AgentRuntime, TableEnforcer } from "@ringwall/agent";
import { MemoryBackend } from "@ringwall/agent/testing";
import { type Hello, UpSchema } from "@ringwall/wire";
import { CURRENT_AGENT } from "../../../support/plane/guest-host.ts";

export type Agent = typeof CURRENT_AGENT;

/** Makes an agent take its pods' addresses from the registry, as `--pods registry` does. */
export function onNode(agent: Agent = CURRENT_AGENT): Agent {
  class PodEnforcer extends TableEnforcer {
    constructor(options: ConstructorParameters<typeof TableEnforcer>[0]) {
      super({ ...options, source: "registry" });
    }

    /** `GuestHost` would make its own list of guests the source. */
    override replace(): void {}
  }
  return { ...agent, TableEnforcer: PodEnforcer };
}

/** An agent whose Hello states a lower schema level. */
export function oldAgent(schemaLevel: number): Agent {
  return withHello({ schemaLevel });
}

/** An agent whose Hello has other values in some fields. */
export function withHello(fields: Partial<Hello>): Agent {
  const rewrite = (payload: Uint8Array) => {
    const up = fromBinary(UpSchema, payload);
    if (up.body.case !== "hello") return payload;
    Object.assign(up.body.value, fields);
    return toBinary(UpSchema, up);
  };
  class OldRuntime extends AgentRuntime {
    override open(transports: Parameters<AgentRuntime["open"]>[0]): void {
      super.open(
        transports.map((transport) => ({
          ...transport,
          publish: (subject, payload, ...rest) =>
            transport.publish(subject, rewrite(payload), ...rest),
        })),
      );
    }
  }
  return { ...CURRENT_AGENT, AgentRuntime: OldRuntime };
}

/** An agent whose kernel refuses every policy. */
export function refusingAgent(detail: string): Agent {
  class RefusingBackend extends MemoryBackend {
    override check = () => Promise.resolve({ ok: false, detail });
    override install = this.check;
  }
  return { ...CURRENT_AGENT, MemoryBackend: RefusingBackend };
}

/** An agent whose first installation fails, and whose next one lasts until `resumed` resolves. */
export function stalledAgent(failure: string, resumed: Promise<void>): Agent {
  class StalledBackend extends MemoryBackend {
    #hasFailed = false;

    override install(policy: Parameters<MemoryBackend["install"]>[0]) {
      if (this.#hasFailed) return resumed.then(() => super.install(policy));
      this.#hasFailed = true;
      return Promise.reject(new Error(failure));
    }
  }
  return { ...CURRENT_AGENT, MemoryBackend: StalledBackend };
}
