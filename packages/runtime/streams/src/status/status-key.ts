/** Parses the subject of a STATUS page. `logPosition` is 0 unless it is a page of a guest log. */
export function parseStatusKey(subject: string): { gateway: string; logPosition: number } {
  // $KV.<bucket>.<gateway>.<page>
  const [, , gateway = "", page = ""] = subject.split(".");
  return { gateway, logPosition: /^g\d{1,15}$/.test(page) ? Number(page.slice(1)) : 0 };
}
