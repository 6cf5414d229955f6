// Terminal output of the demo: numbered sections, and checks with their results.

import { styleText } from "node:util";

/** Collects the failed checks, for the exit code. */
export class Steps {
  readonly failed: string[] = [];
  #sections = 0;
  #checks = 0;

  /** Number of checks so far. */
  get checks(): number {
    return this.#checks;
  }

  print(text: string): void {
    console.log(text);
  }

  section(title: string): void {
    this.#sections++;
    console.log(`\n${bold(`${this.#sections}  ${title}`)}`);
  }

  /** Prints text of several lines, indented like the checks. */
  show(text: string): void {
    console.log(text.replaceAll(/^/gm, "     "));
  }

  check(text: string, held: boolean): void {
    this.#checks++;
    if (!held) this.failed.push(text);
    console.log(`   ${held ? green("✓") : red("✗")} ${text}`);
  }
}

export const bold = styled("bold");
export const dim = styled("dim");
export const green = styled("green");
export const red = styled("red");

/** Without colours if the terminal has none or the reader has turned them off. */
function styled(format: "bold" | "dim" | "green" | "red"): (text: string) => string {
  return (text) => styleText(format, text, { stream: process.stdout });
}
