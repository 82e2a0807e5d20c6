import { create, toBinary } from "@bufbuild/protobuf";
import type { Engine } from "@ringwall/engine";
import { OwnersNotice } from "@ringwall/streams";
import { type RouteProblems, RouteProblemsSchema } from "@ringwall/wire";
import type { RendererContext } from "./context.ts";

/** Keeps the problems well below the message size limit. */
const MAX_SERVICES = 1000;
const NOTICE_INTERVAL_MS = 1000;
/** The lists that raise alerts, by their label in the gauge. */
const STATES = {
  empty: "empty",
  panicking: "panicking",
  fallback: "fallback",
  "share-refused": "refusedShares",
} as const;

/** Lists the problems of routes after the engine's last flush. */
export function routeProblems({ routes }: Engine): RouteProblems {
  return create(RouteProblemsSchema, {
    empty: routes.empty.slice(0, MAX_SERVICES),
    panicking: routes.panicking.slice(0, MAX_SERVICES),
    refusing: routes.refusing.slice(0, MAX_SERVICES),
    contested: routes.contested.slice(0, MAX_SERVICES),
    fallback: routes.fallback.slice(0, MAX_SERVICES),
    oversized: routes.oversized.slice(0, MAX_SERVICES),
    oldNodes: routes.oldNodes.slice(0, MAX_SERVICES),
    refusedShares: routes.refusedShares.slice(0, MAX_SERVICES),
    unknownSlices: routes.unknownSlices.slice(0, MAX_SERVICES),
  });
}

/** Publishes the state of routes and endpoints: as gauges, and in OWNERS for the alert sender. */
export class RouteMonitor {
  readonly #context: RendererContext;
  readonly #engine: Engine;

  constructor(context: RendererContext, engine: Engine) {
    this.#context = context;
    this.#engine = engine;
  }

  /** Every renderer knows all routes, so only the one for which `isReporter` holds writes the notice. */
  start(isReporter: () => boolean): void {
    const { tasks, names } = this.#context;
    const notice = new OwnersNotice(tasks, names.routeProblems);
    const encode = () => toBinary(RouteProblemsSchema, routeProblems(this.#engine));
    tasks.every(NOTICE_INTERVAL_MS, () => {
      const hasProblem = Object.values(STATES).some((list) => this.#engine.routes[list].length > 0);
      if (isReporter()) notice.update(hasProblem, encode);
    });
  }

  /** Call after each flush. */
  measure(): void {
    const { outbox } = this.#context;
    const { routes, endpoints } = this.#engine;
    for (const [state, list] of Object.entries(STATES))
      outbox.gauge("ringwall_routes_unhealthy", routes[list].length, { state });
    for (const [health, count] of Object.entries(endpoints))
      outbox.gauge("ringwall_endpoints", count, { health });
  }
}
