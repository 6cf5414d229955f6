// Entry point of the dashboard in the browser.

import "./language.ts";
import "uplot/dist/uPlot.min.css";
import "./styles/base.css";
import "./styles/state.css";
import "./styles/parts.css";
import "./styles/map.css";
import "./styles/super-cluster.css";
import "./styles/traffic.css";
import { render } from "preact";
import { App } from "./app.tsx";
import { LiveContext } from "./hooks.ts";
import { Live } from "./live.ts";
import { applyTheme, chosenTheme } from "./theme.ts";

const live = new Live();
const app = document.getElementById("app")!;
app.replaceChildren(); // Removes the placeholder that says that the dashboard is starting.
applyTheme(chosenTheme());
render(
  <LiveContext.Provider value={live}>
    <App />
  </LiveContext.Provider>,
  app,
);
live.start();
