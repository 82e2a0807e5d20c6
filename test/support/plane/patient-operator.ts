import { BusOperator } from "../../../packages/operator/cli/src/connection/bus-operator.ts";

const TIMEOUT_MS = 60_000;

/** The CLI's client for a test's own readings, which must not time out on a busy machine. */
export class PatientOperator extends BusOperator {
  override ask(...[verb, request, options]: Parameters<BusOperator["ask"]>): Promise<Uint8Array> {
    return super.ask(verb, request, { ...options, timeoutMs: options?.timeoutMs ?? TIMEOUT_MS });
  }
}
