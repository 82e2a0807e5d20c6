/**
 * Returns a function that runs `work`. Calls that come meanwhile cause one more run afterwards, with
 * their values merged. So checks that are slower than their timer never queue up ahead of an update.
 */
export function coalesce<Value>(
  work: (value: Value) => Promise<void>,
  merge: (earlier: Value, later: Value) => Value = (_, later) => later,
): (value: Value) => void {
  let isRunning = false;
  let next: { readonly value: Value } | undefined;
  const run = (value: Value): void => {
    if (isRunning) {
      next = { value: next === undefined ? value : merge(next.value, value) };
      return;
    }
    isRunning = true;
    void work(value).finally(() => {
      const due = next;
      [isRunning, next] = [false, undefined];
      if (due !== undefined) run(due.value);
    });
  };
  return run;
}
