import { effect, signal } from "@preact/signals";
import { link, stopWorker } from "./client.ts";
import { saveScrollPositions } from "./scroll-positions.ts";

const signOutState = signal<"idle" | "pending" | "failed">("idle");

/** The user and the role whose data the page holds. */
let holder: string | undefined;

effect(() => {
  const { state, user, role = "" } = link.value ?? {};
  if (role === "" || signOutState.value === "pending") return;
  holder ??= `${role} ${user}`;
  // The socket reconnects by itself if another tab has signed in, perhaps with another role.
  if (state === "refused" || holder !== `${role} ${user}`) leaveSession();
});

/**
 * Reloads the page, which drops its data and makes the server sign the user in again. A hidden tab is
 * emptied, and reloads when it is shown, so that it never waits unseen at the provider's login page.
 */
function leaveSession(): void {
  stopWorker();
  saveScrollPositions();
  if (document.hidden) {
    document.body.replaceChildren();
    document.addEventListener("visibilitychange", () => location.reload(), { once: true });
  } else location.reload();
}

async function signOut(): Promise<void> {
  signOutState.value = "pending";
  const response = await fetch("/auth/sign-out", { method: "POST" }).catch(() => undefined);
  if (response?.ok) location.assign("/auth/signed-out");
  else signOutState.value = "failed";
}

/** The signed-in user and the sign-out button. A personal console has neither. */
export function Account() {
  const { user = "", role = "" } = link.value ?? {};
  if (role === "") return null;
  return (
    <span class="account">
      <span class="user" title={user}>
        {user}
      </span>
      <span class="quiet">{role}</span>
      {signOutState.value === "failed" ? (
        <span class="bad" role="alert">
          Sign-out failed
        </span>
      ) : null}
      <button type="button" onClick={signOut}>
        Sign out
      </button>
    </span>
  );
}
