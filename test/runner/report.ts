// Reads the JUnit report of `bun test`. Unlike the printed counts, no output of a test can change it, and a
// process that ends early leaves none.

export interface TestCase {
  readonly file: string;
  /** The titles of its describe blocks and its own, joined by " > ". */
  readonly title: string;
  readonly outcome: "passed" | "failed" | "skipped";
  /** The message of a failure, else empty. */
  readonly error: string;
}

const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", amp: "&", quot: '"', apos: "'" };

export function testCasesIn(xml: string): TestCase[] {
  const cases: TestCase[] = [];
  // The outermost suite is the file.
  const suites: string[] = [];
  for (const [element, content] of xml.matchAll(
    /<\/?testsuite\b[^>]*>|<testcase [^>]*?(?:\/>|>(.*?)<\/testcase>)/gs,
  )) {
    if (element.startsWith("</")) suites.pop();
    else if (element.startsWith("<testsuite")) suites.push(attributeOf(element, "name"));
    else {
      const title = [...suites.slice(1), attributeOf(element, "name")].join(" > ");
      const outcome = content === undefined ? "passed" : content.includes("<skipped") ? "skipped" : "failed";
      cases.push({ file: suites[0]!, title, outcome, error: attributeOf(content ?? "", "message") });
    }
  }
  return cases;
}

function attributeOf(element: string, name: string): string {
  const value = new RegExp(` ${name}="([^"]*)"`).exec(element)?.[1] ?? "";
  return value.replace(/&(?:#(\d+)|(\w+));/g, (whole, code?: string, entity?: string) =>
    code === undefined ? (ENTITIES[entity!] ?? whole) : String.fromCodePoint(Number(code)),
  );
}
