const STEPS: Readonly<Record<string, readonly [row: number, column: number]>> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  PageUp: [-10, 0],
  PageDown: [10, 0],
};

/** Returns the table position that a navigation key moves to, or undefined for other keys. */
export function nextPosition(
  key: string,
  [row, column]: readonly [number, number],
  [rows, columns]: readonly [number, number],
): readonly [number, number] | undefined {
  if (key === "Home") return [row, 0];
  if (key === "End") return [row, columns - 1];
  const step = STEPS[key];
  if (step === undefined) return undefined;
  const within = (at: number, size: number) => Math.min(Math.max(at, 0), Math.max(0, size - 1));
  return [within(row + step[0], rows), within(column + step[1], columns)];
}
