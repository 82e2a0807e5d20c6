const numbers = new Intl.NumberFormat("en-GB");

/** 10000 as `10,000`. */
export function formatNumber(number: number): string {
  return numbers.format(number);
}

/** `1 workload`, `2 workloads`, `10,000 workloads`. */
export function formatCount(number: number, word: string): string {
  return `${formatNumber(number)} ${word}${number === 1 ? "" : "s"}`;
}
