// Corrects a browser language that Intl rejects. uPlot passes it to Intl when it is loaded, which would leave
// the page blank, so this file must be imported first.

import { languageOf } from "./clock.ts";

const language = languageOf(navigator.language);
if (language !== navigator.language) Object.defineProperty(navigator, "language", { value: language });
