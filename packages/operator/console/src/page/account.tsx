import { effect, signal } from "@preact/signals";
import { link } from "./client.ts";

const signOutState = signal<"idle" | "pending" | "failed">("idle");

// When the session ends, leave the page and its data. The server then offers to sign in again.
effect(() => {
  const hasEnded = link.value?.state === "refused" && link.value.role !== "";
  if (hasEnded && signOutState.value !== "pending") location.reload();
});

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
