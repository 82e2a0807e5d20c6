/**
 * Returns a function that runs `work`. Calls that come meanwhile cause one more run afterwards, with
 * their values merged. So checks that are slower than their timer never queue up ahead of an update.
 */
export function coalesce<Value extends {}>(
  work: (value: Value) => Promise<void>,
  merge: (earlier: Value, later: Value) => Value = (_, later) => later,
): (value: Value) => void {
  let isRunning = false;
  let next: Value | undefined;
  const run = (value: Value): void => {
    if (isRunning) {
      next = next === undefined ? value : merge(next, value);
      return;
    }
    isRunning = true;
    void work(value).finally(() => {
      const due = next;
      [isRunning, next] = [false, undefined];
      if (due !== undefined) run(due);
    });
  };
  return run;
}
