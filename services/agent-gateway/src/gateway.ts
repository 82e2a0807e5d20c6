import { Context, type Effect, type Message, type Moment, Outbox } from "@ringwall/actor";
import type { Operations, ServiceEnv, ServiceReducer } from "@ringwall/bus";
import { isBelow } from "@ringwall/streams";
import { Content } from "./content/content.ts";
import type { GatewayContext } from "./context.ts";
import { GatewayInbox } from "./gateways/gateway-inbox.ts";
import { GatewayWatch } from "./gateways/gateway-watch.ts";
import { HelloListener } from "./gateways/hello-listener.ts";
import { OtherGateways } from "./gateways/other-gateways.ts";
import { UnansweredHellos } from "./gateways/unanswered-hellos.ts";
import { Gauges } from "./gauges.ts";
import { HEARTBEAT_MS } from "./limits.ts";
import { Logs } from "./logs/logs.ts";
import { createOperations } from "./operations.ts";
import type { GatewayOptions } from "./options.ts";
import { AgentInbox } from "./session/agent-inbox.ts";
import { Attendance } from "./session/attendance.ts";
import { Joins } from "./session/joins.ts";
import { LogChanges } from "./session/log-changes.ts";
import { createSessions, type Sessions } from "./session/sessions.ts";
import { Speakers } from "./session/speakers.ts";
import { headsOf } from "./status/head-view.ts";
import { Pages } from "./status/pages.ts";
import { Queries } from "./status/queries.ts";
import { VersionEvents } from "./watch/version-events.ts";

/** Creates a gateway's reducer. Any number of gateways can serve one control plane. */
export function createGateway(env: ServiceEnv<Partial<GatewayOptions>>): ServiceReducer {
  return new Gateway(env);
}

/**
 * The gateway's reducer. Wires up and starts the components, and runs the work due after each step.
 */
class Gateway implements ServiceReducer {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #sessions: Sessions;
  readonly #events: VersionEvents;
  readonly #hellos: HelloListener;
  readonly #operations: Operations;
  /** Components that are started with the service. */
  readonly #parts: readonly { start(): void }[];
  #moment: Moment = { wallMs: 0, monotonicMs: 0, random: () => 0 };

  constructor({ names, instance, environment, options }: ServiceEnv<Partial<GatewayOptions>>) {
    const outbox = new Outbox();
    const moment = () => this.#moment;
    const { heartbeatMs = HEARTBEAT_MS } = options;
    const tasks = new Context(outbox, moment);
    const context = { names, instance, heartbeatMs, outbox, tasks, moment };
    const logs = new Logs(context, environment, {
      moved: () => sessions.queue.addAll(sessions.reconciler.blocked),
      registered: (workload) => changes.registered(workload),
      registryLost: () => changes.registryLost(),
      recorded: (record, taken) => changes.recorded(record, taken),
    });
    const content = new Content(context, logs, {
      changed: (digest) => sessions.queue.addAll(sessions.reconciler.takeAwaiting(digest)),
      isAwaited: (digest) => sessions.reconciler.awaits(digest),
    });
    const heads = headsOf(logs, content.bodies);
    const pages = new Pages(context, heads);
    const sessions = createSessions(context, logs, content, pages);
    const events = new VersionEvents(context, content);
    const changes = new LogChanges({ context, logs, events, ...sessions });
    const watch = new GatewayWatch(instance);
    const others = new OtherGateways(context, logs, {
      heard: (gateway, listed) => {
        watch.listed(gateway);
        events.listed(listed);
        const withPolicy = listed.find(({ status }) => status.ackedVersion > 0n);
        if (withPolicy !== undefined) logs.noteAgentPolicy(withPolicy.status.workload);
      },
      lost: () => pages.touchAll(),
    });
    const speakers = new Speakers(context, logs.registry);
    const inbox = new AgentInbox({ context, logs, speakers, others, events, ...sessions });
    const unanswered = new UnansweredHellos();
    const queries = new Queries({ context, logs, others, heads, ...sessions });
    this.#operations = createOperations(context, queries, events);
    this.#context = context;
    this.#logs = logs;
    this.#sessions = sessions;
    this.#events = events;
    this.#hellos = new HelloListener({ context, logs, speakers, inbox, watch, unanswered });
    this.#parts = [
      logs,
      content,
      pages,
      others,
      inbox,
      new GatewayInbox({ context, logs, others, watch, unanswered, ...sessions }),
      this.#hellos,
      new Joins(context),
      new Attendance(context, logs, sessions),
      events.server,
      new Gauges({ context, logs, content, ...sessions }),
    ];
  }

  step(message: Message, moment: Moment): readonly Effect[] {
    const { outbox, tasks } = this.#context;
    this.#moment = moment;
    if (!tasks.takeMessage(message)) this.#takeMessage(message);
    this.#hellos.update();
    this.#sessions.queue.work();
    this.#events.send();
    const { loading, held } = this.#logs;
    // Serve operations only once the logs are fully read, or the answers would miss versions.
    if (loading === "") this.#operations.open();
    outbox.readiness(loading || (held && `held: ${held}`));
    return outbox.takeEffects();
  }

  status() {
    const reached = this.#logs.partitions.map((partition) => partition.reached);
    const lowest = reached.reduce((low, inputs) => (isBelow(inputs, low) ? inputs : low));
    return lowest === undefined ? {} : { inputs: lowest };
  }

  #takeMessage(message: Message): void {
    switch (message.kind) {
      case "start":
        for (const part of this.#parts) part.start();
        break;
      case "stop":
        this.#hellos.stop();
        this.#sessions.downs.redialAll(
          this.#sessions.table.sessions,
          "this gateway is shutting down",
        );
        this.#sessions.reconciler.stop();
        break;
      case "failed": {
        const { tag, detail } = message;
        this.#context.outbox.log("warn", "an effect failed", { tag, detail });
        break;
      }
      default:
        break;
    }
  }
}
