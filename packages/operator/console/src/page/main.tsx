import { render } from "preact";
import { App } from "./app.tsx";
import { restoreScrollPositions } from "./scroll-positions.ts";
import { listenToHistory } from "./view-state.ts";

listenToHistory();
restoreScrollPositions();
render(<App />, document.body);
