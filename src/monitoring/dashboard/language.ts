// Corrects a browser language that Intl rejects. While uPlot loads, it passes the language to Intl, and an
// exception there would leave the page blank. So this file must be imported before uPlot.

import { languageOf } from "./clock.ts";

const language = languageOf(navigator.language);
if (language !== navigator.language) Object.defineProperty(navigator, "language", { value: language });
