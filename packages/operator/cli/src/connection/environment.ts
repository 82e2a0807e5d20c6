import { OperatorError } from "@ringwall/basics";
import type { CallOptions, Operator } from "@ringwall/client";
import type {
  CallName,
  CallRequestInit,
  CallResponse,
  WatchFrame,
  WatchName,
} from "@ringwall/wire";
import type { Out } from "../output/out.ts";
import { BusOperator } from "./bus-operator.ts";
import { ForwardingOperator } from "./forwarding-operator.ts";
import { surveyServices } from "./survey-services.ts";

/** These services are ready only if the stored environment is their own. */
const COMPARING_SERVICES: readonly string[] = ["version-keeper", "agent-gateway"];

/**
 * Returns an operator that works only on the environment `wanted`. Throws OperatorError `refused` for
 * another one. If no service answers yet, each request repeats the check until one does.
 */
export async function requireEnvironment(
  operator: Operator,
  wanted: string | undefined,
): Promise<Operator> {
  if (wanted === undefined || (await confirmEnvironment(operator, wanted))) return operator;
  return new UnconfirmedOperator(operator, wanted);
}

/** Checks once, for a command that must work before any service runs. Warns if none answers. */
export async function checkEnvironment(
  operator: Operator,
  wanted: string | undefined,
  out: Pick<Out, "warn">,
): Promise<void> {
  if (wanted === undefined || (await confirmEnvironment(operator, wanted))) return;
  out.warn(uncheckedText(wanted));
}

/** Returns false if no service answers. Throws OperatorError `refused` for another environment. */
async function confirmEnvironment(operator: Operator, wanted: string): Promise<boolean> {
  const served = await readEnvironments(operator);
  const other = served.find((environment) => environment !== "" && environment !== wanted);
  if (other === undefined) return served.length > 0;
  throw new OperatorError(
    "refused",
    `this control plane serves environment "${other}", not "${wanted}"`,
    { hint: "select another control plane with --context or --prefix, or change --env" },
  );
}

/** Asks all services if the version-keeper is down, or if the role may not read the configuration. */
async function readEnvironments(operator: Operator): Promise<string[]> {
  const tree = await operator.call("config.tree", { limit: 1 }).catch(ignoreOperatorError);
  if (tree !== undefined && tree.error === undefined) return [tree.environment];
  const bus = operator instanceof BusOperator ? operator.bus : undefined;
  const survey = await surveyServices(operator, bus).catch(ignoreOperatorError);
  const services = survey?.services ?? [];
  const compared = services.filter(
    (each) => each.ready && COMPARING_SERVICES.includes(each.service),
  );
  return (compared.length > 0 ? compared : services).map(({ environment }) => environment);
}

function ignoreOperatorError(error: unknown): undefined {
  if (!(error instanceof OperatorError)) throw error;
}

function uncheckedText(wanted: string): string {
  return `cannot check --env ${wanted}: no control plane service is responding`;
}

/** Keeps a command from using a control plane that starts to answer after the first check. */
class UnconfirmedOperator extends ForwardingOperator {
  readonly #inner: Operator;
  readonly #wanted: string;
  #isConfirmed = false;

  constructor(inner: Operator, wanted: string) {
    super(inner);
    this.#inner = inner;
    this.#wanted = wanted;
  }

  override async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    await this.#confirm();
    return super.call(verb, body, options);
  }

  /** An empty result passes unchecked, so that `status` can describe the outage. */
  override async callAll<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    waitMs: number,
  ): Promise<CallResponse<Name>[]> {
    const answers = await super.callAll(verb, body, waitMs);
    if (answers.length > 0) await this.#confirm();
    return answers;
  }

  override async *follow<Name extends WatchName>(
    verb: Name,
    body: (inbox: string) => CallRequestInit<Name>,
    signal: AbortSignal,
  ): AsyncGenerator<WatchFrame, void, void> {
    for await (const frame of super.follow(verb, body, signal)) {
      await this.#confirm();
      yield frame;
    }
  }

  async #confirm(): Promise<void> {
    if (this.#isConfirmed) return;
    if (!(await confirmEnvironment(this.#inner, this.#wanted))) {
      throw new OperatorError("transport", uncheckedText(this.#wanted), {
        hint: "start the control plane (`ringwall dev` runs one), or check --context and --prefix",
      });
    }
    this.#isConfirmed = true;
  }
}
