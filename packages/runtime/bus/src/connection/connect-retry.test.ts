import { afterEach, describe, expect, it, vi } from "vitest";
import { ConnectRetry } from "./connect-retry.ts";

describe("the next attempt to connect", () => {
  afterEach(() => void vi.restoreAllMocks());

  it("follows soon, however often the server has refused the connection", () => {
    vi.spyOn(Math, "random").mockReturnValue(1);
    const retry = new ConnectRetry(5000);
    for (let attempt = 0; attempt < 10; attempt += 1) {
      expect(retry.next(false)).toEqual({ pauseMs: 500, timeoutMs: 5000 });
    }
  });

  it("is spread over a growing time while logins time out, until one succeeds", () => {
    const random = vi.spyOn(Math, "random").mockReturnValue(1);
    const retry = new ConnectRetry(5000);
    const pauses = Array.from({ length: 4 }, () => retry.next(true).pauseMs);
    expect(pauses).toEqual([5000, 10_000, 20_000, 20_000]);
    retry.reset();
    expect(retry.next(true)).toEqual({ pauseMs: 5000, timeoutMs: 20_000 });
    random.mockReturnValue(0);
    expect(retry.next(true).pauseMs).toBe(100);
  });
});
