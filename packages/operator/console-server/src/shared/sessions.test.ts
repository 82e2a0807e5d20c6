import { findOperations } from "@ringwall/keys";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { PendingSignIns, SIGN_IN_TIMEOUT_MS } from "./pending-sign-ins.ts";
import { mayCall, roleOf } from "./roles.ts";
import { MAX_SESSIONS, MAX_SESSIONS_PER_USER, Sessions } from "./sessions.ts";

const user = (subject: string) => ({ subject, name: subject, role: "viewer" }) as const;

describe("sessions", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it("end after their lifetime, however much they are used", () => {
    const sessions = new Sessions(1000);
    const id = sessions.start(user("a"));
    vi.advanceTimersByTime(999);
    const session = sessions.find(id);
    expect(session?.ended.aborted).toBe(false);
    vi.advanceTimersByTime(1);
    expect(session?.ended.aborted).toBe(true);
    expect(sessions.find(id)).toBeUndefined();
  });

  it("are one for the tabs that replace the same session, unless the role has changed", () => {
    const sessions = new Sessions(1000);
    const first = sessions.start({ ...user("a"), role: "observer" });
    const second = sessions.start({ ...user("a"), role: "observer" }, first);
    expect(sessions.find(first)).toBeUndefined();
    expect(sessions.start({ ...user("a"), role: "observer" }, first)).toBe(second);
    expect(sessions.start({ ...user("b"), role: "observer" }, first)).not.toBe(second);
    const lowered = sessions.start({ ...user("a"), role: "viewer" }, first);
    expect([sessions.find(second), sessions.find(lowered)?.role]).toEqual([undefined, "viewer"]);
  });

  it("expire while the machine is suspended", () => {
    const sessions = new Sessions(1000);
    const id = sessions.start(user("a"));
    vi.setSystemTime(Date.now() + 1000);
    expect(sessions.find(id)).toBeUndefined();
  });

  it("of one user evict only that user's oldest session", () => {
    const sessions = new Sessions(1000);
    const other = sessions.start(user("b"));
    const own = Array.from({ length: MAX_SESSIONS_PER_USER + 1 }, () => sessions.start(user("a")));
    expect([other, ...own].filter((id) => !sessions.find(id))).toEqual([own[0]]);
  });

  it("are limited in total", { timeout: 60_000 }, () => {
    const sessions = new Sessions(1000);
    const ids = Array.from({ length: MAX_SESSIONS + 1 }, (_, at) => sessions.start(user(`${at}`)));
    expect(ids.filter((id) => !sessions.find(id))).toEqual([ids[0]]);
  });
});

it("a pending sign-in opens only unaltered, in time and in the same process", () => {
  const signIns = new PendingSignIns();
  const pending = {
    state: "s",
    nonce: "n",
    codeVerifier: "v",
    search: "?view=talk",
    isSilent: false,
  };
  const cookie = signIns.seal(pending, 0);
  expect(signIns.open(cookie, SIGN_IN_TIMEOUT_MS - 1)).toEqual(pending);
  expect(signIns.open(cookie, SIGN_IN_TIMEOUT_MS)).toBeUndefined();
  expect(signIns.open(cookie.slice(0, -4), 0)).toBeUndefined();
  expect(signIns.open("", 0)).toBeUndefined();
  expect(new PendingSignIns().open(cookie, 0)).toBeUndefined();
});

describe("roles", () => {
  it("come from exact group names, and the higher role wins", () => {
    const granted = { viewer: ["staff"], observer: ["security"] };
    const groups = [["staff"], ["staff", "security"], ["Staff", "security-alumni"], []];
    expect(groups.map((each) => roleOf(each, granted))).toEqual([
      "viewer",
      "observer",
      undefined,
      undefined,
    ]);
  });

  it("differ in exactly the flow verbs", () => {
    for (const verb of findOperations(({ flags }) => flags.includes("console"))) {
      const isShared = verb !== "audit.list";
      expect(mayCall("observer", verb), verb).toBe(isShared);
      expect(mayCall("viewer", verb), verb).toBe(isShared && !verb.startsWith("flow."));
    }
  });
});
