import type { Message } from "../message.ts";
import type { Outbox } from "./outbox.ts";
import type { ResumeValue, Task, Wait } from "./task.ts";

/** How a task ended. */
type TaskOutcome<Result> =
  { readonly ok: true; readonly value: Result } | { readonly ok: false; readonly error: unknown };

interface RunningTask {
  readonly id: number;
  /** Resumes the task. Returns its next wait, or undefined if it has finished. */
  readonly resume: (resumed: ResumeValue) => Wait | undefined;
  /** Terminates the task at its current `yield`, running its `finally` blocks. */
  readonly end: () => void;
  wait: Wait | undefined;
  /** Counts the task's waits, so that a late answer to an earlier wait can be ignored. */
  turn: number;
}

/**
 * The task scheduler: tags each task's effects and routes the answers back to it. Tags start with
 * `name`, so that several schedulers in one reducer do not take each other's answers.
 */
export class Tasks {
  readonly #outbox: Outbox;
  /** The prefix of this scheduler's tags. */
  readonly #tagPrefix: string;
  readonly #running = new Map<number, RunningTask>();
  readonly #waiting = new Map<string, Set<RunningTask>>();
  #lastId = 0;
  #signals = 0;

  constructor(outbox: Outbox, name: string) {
    this.#outbox = outbox;
    this.#tagPrefix = `${name}/`;
  }

  /** Number of tasks that have not ended. */
  get size(): number {
    return this.#running.size;
  }

  /** Returns a new, unique signal name. */
  newSignal(): string {
    this.#signals += 1;
    return `own:${this.#signals}`;
  }

  /**
   * Starts a task and returns its id. `done` is called with the outcome, possibly before `start`
   * returns. Without `done`, an exception from the task propagates out of the step.
   */
  start<Result>(task: Task<Result>, done?: (outcome: TaskOutcome<Result>) => void): number {
    this.#lastId += 1;
    const resume = (resumed: ResumeValue): Wait | undefined => {
      let outcome: TaskOutcome<Result>;
      try {
        const next = task.next(resumed);
        if (next.done !== true) return next.value;
        outcome = { ok: true, value: next.value };
      } catch (error) {
        if (done === undefined) throw error;
        outcome = { ok: false, error };
      }
      this.#running.delete(running.id);
      done?.(outcome);
      return undefined;
    };
    const end = () => {
      // Nothing uses a dropped task's result, so `return` is called without a value.
      Reflect.apply(task.return, task, []);
    };
    const running: RunningTask = { id: this.#lastId, resume, end, wait: undefined, turn: 0 };
    this.#running.set(running.id, running);
    // A generator ignores the argument of its first `next`.
    this.#resume(running, "signalled");
    return running.id;
  }

  /**
   * Cancels a task and runs its `finally` blocks. Ignores unknown ids. A task must not drop itself.
   */
  drop(id: number): void {
    const running = this.#running.get(id);
    if (running !== undefined) {
      if (running.wait?.kind === "pause" || running.wait?.kind === "signal") {
        this.#outbox.add({ kind: "cancel-timer", id: this.#tagOf(running) });
      }
      this.#clearWait(running);
      this.#running.delete(id);
      running.end();
    }
  }

  /** Discards all tasks without running their `finally` blocks. */
  dropAll(): void {
    this.#running.clear();
    this.#waiting.clear();
  }

  /** Wakes every task that is currently waiting for the signal. */
  signal(name: string): void {
    for (const running of [...(this.#waiting.get(name) ?? [])]) {
      // A task woken earlier in this loop may have woken or dropped this one.
      if (this.#waiting.get(name)?.has(running) === true) {
        this.#outbox.add({ kind: "cancel-timer", id: this.#tagOf(running) });
        this.#resume(running, "signalled");
      }
    }
  }

  /**
   * Routes a message to its task. Returns true if the tag is this scheduler's, even if it is stale.
   */
  handleMessage(message: Message): boolean {
    const tag = "tag" in message ? message.tag : message.kind === "timer" ? message.id : "";
    if (!tag.startsWith(this.#tagPrefix)) return false;
    const [id, turn] = tag.slice(this.#tagPrefix.length).split("/");
    const running = this.#running.get(Number(id));
    if (running === undefined || running.turn !== Number(turn)) return true;
    if (!("tag" in message)) {
      this.#resume(running, "elapsed");
    } else if (
      // A chain's individual effects answer too. Only its end or a failure resumes the task.
      running.wait?.kind !== "chain" ||
      message.kind === "again" ||
      message.kind === "failed"
    ) {
      this.#resume(running, message);
    }
    return true;
  }

  #resume(running: RunningTask, resumed: ResumeValue): void {
    this.#clearWait(running);
    const wait = running.resume(resumed);
    // The task may have called `dropAll` while it ran.
    if (wait !== undefined && this.#running.has(running.id)) this.#wait(running, wait);
  }

  #wait(running: RunningTask, wait: Wait): void {
    running.wait = wait;
    running.turn += 1;
    const tag = this.#tagOf(running);
    switch (wait.kind) {
      case "ask":
        this.#outbox.add(wait.effect(tag));
        break;
      case "chain":
        this.#outbox.chain([...wait.effects(tag), { kind: "again", tag }]);
        break;
      case "slice":
        this.#outbox.add({ kind: "again", tag });
        break;
      case "pause":
        this.#outbox.add({ ...wait, kind: "timer", id: tag });
        break;
      case "signal": {
        this.#outbox.add({ kind: "timer", id: tag, delayMs: wait.timeoutMs });
        const waiting = this.#waiting.get(wait.name) ?? new Set();
        this.#waiting.set(wait.name, waiting.add(running));
        break;
      }
    }
  }

  #clearWait(running: RunningTask): void {
    const { wait } = running;
    running.wait = undefined;
    if (wait?.kind === "signal") {
      const waiting = this.#waiting.get(wait.name);
      waiting?.delete(running);
      if (waiting?.size === 0) this.#waiting.delete(wait.name);
    }
  }

  #tagOf({ id, turn }: RunningTask): string {
    return `${this.#tagPrefix}${id}/${turn}`;
  }
}
