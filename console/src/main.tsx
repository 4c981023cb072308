// The console's entry point. Each page imports its own styles.
import "uplot/dist/uPlot.min.css";
import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/controls.css";
import "./styles/content.css";
import "./styles/overlays.css";
import "./styles/shell.css";

import { render } from "preact";
import { finishSignOn } from "./api/signOn";
import { App } from "./shell/App";

const root = document.getElementById("app");
if (root !== null) {
  void finishSignOn().then(() => render(<App />, root));
}
