import { createHash } from "node:crypto";

/** A page for a browser without a session. It holds no data of the fleet. */
export interface MessagePage {
  readonly title: string;
  readonly text: string;
  readonly link: { readonly label: string; readonly href: string };
}

// The colours are those of the console's style sheet, which needs a session.
const STYLE = `
:root { color-scheme: light dark; font: 14px/1.45 system-ui, sans-serif; }
body { margin: 0; padding: 18vh 16px 16px; overflow-wrap: anywhere;
  background: light-dark(#f6f7f7, #131718); color: light-dark(#1a2224, #e4eaeb); }
main { max-width: 380px; margin: auto; padding: 24px; border-radius: 12px;
  border: 1px solid light-dark(#dde2e2, #2e3739); background: light-dark(#fff, #1a1f21); }
b { color: light-dark(#0f5f58, #7fd1c7); }
h1 { margin: 8px 0; font-size: 20px; font-weight: 620; }
p { margin: 0 0 20px; color: light-dark(#566266, #9dabb0); }
a { display: inline-block; padding: 8px 16px; border-radius: 6px; font-weight: 600;
  text-decoration: none; outline-offset: 2px;
  background: light-dark(#0f5f58, #7fd1c7); color: light-dark(#fff, #131718); }
`;

/** The Content-Security-Policy of a message page. */
export const MESSAGE_PAGE_POLICY =
  `default-src 'none'; style-src 'sha256-${createHash("sha256").update(STYLE).digest("base64")}'; ` +
  "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Returns the page as HTML. */
export function formatMessagePage({ title, text, link }: MessagePage): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)} · Ringwall</title>
<style>${STYLE}</style>
<main>
<b>Ringwall</b>
<h1>${escapeHtml(title)}</h1>
<p>${escapeHtml(text)}</p>
<a href="${escapeHtml(link.href)}">${escapeHtml(link.label)}</a>
</main>
</html>
`;
}

function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
