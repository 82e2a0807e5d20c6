import { RequestError, TimeoutError } from "@nats-io/nats-core";
import { OperatorError } from "@ringwall/basics";
import { type Bus, isServerAtLeast } from "@ringwall/bus/store";
import type { Manifest } from "../archive/format.ts";
import { findUsedStreams } from "../store-state.ts";
import { SNAPSHOT_SERVER_VERSION } from "./snapshot.ts";

const ANSWER_TIMEOUT_MS = 2000;

/** What the archive must come from. An undefined field accepts any value. */
export interface ExpectedOrigin {
  readonly installation: string | undefined;
  readonly environment?: string | undefined;
}

/** Refuses an archive of another control plane, and a server that is too old. */
export function checkCompatible(bus: Bus, manifest: Manifest, expected: ExpectedOrigin): void {
  const { installation, prefix, environment } = manifest;
  if (installation !== (expected.installation ?? installation)) {
    refuse(
      "the archive is from another installation, which has other keys",
      "use its keys, or pass --other-installation and join every host again",
    );
  }
  if (prefix !== bus.names.prefix) {
    refuse(
      `the archive has the prefix "${prefix}", not "${bus.names.prefix}"`,
      `pass --prefix ${prefix}, here and to the services`,
    );
  }
  if (environment !== "" && environment !== (expected.environment ?? environment)) {
    refuse(
      `the archive is of environment "${environment}", not "${expected.environment}"`,
      "choose another archive, or change --env",
    );
  }
  if (!isServerAtLeast(bus.nc, SNAPSHOT_SERVER_VERSION)) {
    refuse(
      `nats-server is ${bus.nc.info?.version}; a restore needs ${SNAPSHOT_SERVER_VERSION} or newer`,
      "upgrade nats-server",
    );
  }
}

/** Refuses a store that has data. */
export async function checkEmpty(bus: Bus): Promise<void> {
  const used = await findUsedStreams(bus);
  if (used.length === 0) return;
  throw new OperatorError("refused", "the store is not empty; these streams have data:", {
    lines: [used.join(" ")],
    data: { streams: used },
    hint: "stop NATS, move its jetstream folder away, and start it again",
  });
}

/** Refuses a store that a service is connected to. */
export async function checkServicesStopped(bus: Bus): Promise<void> {
  if (await hasSubscriber(bus, bus.names.api("service.status"))) {
    refuse("the control plane's services are running", "stop them, and leave NATS running");
  }
}

/** Refuses a second restore at the same time. The claim ends with the connection at the latest. */
export async function claimRestore(bus: Bus): Promise<Disposable> {
  const subject = bus.names.internal("restore");
  if (await hasSubscriber(bus, subject)) refuse("another restore is running", "wait for it to end");
  const subscription = bus.nc.subscribe(subject, {
    callback: (error, message) => {
      if (error === null) message.respond();
    },
  });
  return { [Symbol.dispose]: () => subscription.unsubscribe() };
}

/** A subscriber that is too busy to answer counts too. */
async function hasSubscriber(bus: Bus, subject: string): Promise<boolean> {
  try {
    await bus.nc.request(subject, "", { timeout: ANSWER_TIMEOUT_MS });
    return true;
  } catch (error) {
    if (error instanceof TimeoutError && bus.connected) return true;
    if (error instanceof RequestError && error.isNoResponders()) return false;
    throw error;
  }
}

function refuse(message: string, hint: string): never {
  throw new OperatorError("refused", message, { hint });
}
