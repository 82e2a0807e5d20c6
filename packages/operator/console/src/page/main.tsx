import { render } from "preact";
import { App } from "./app.tsx";
import { listenToHistory } from "./view-state.ts";

listenToHistory();
render(<App />, document.body);
