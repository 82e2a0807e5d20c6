/** Repeats `check` while `work` runs, and once more afterwards. Rejects if either of them fails. */
export async function whileChecking(
  check: () => Promise<unknown>,
  work: () => Promise<unknown>,
): Promise<void> {
  let isRunning = true;
  const result = work().finally(() => {
    isRunning = false;
  });
  const repeat = async () => {
    while (isRunning) await check();
    await check();
  };
  for (const outcome of await Promise.allSettled([result, repeat()]))
    if (outcome.status === "rejected") throw outcome.reason;
}
