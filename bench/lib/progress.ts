// Says on stderr what is being measured: in one line that is rewritten on a terminal, else in a line each.

const CLEAR_LINE = "\r\x1b[K";

let current = "";
let timer: Timer | undefined;

export function progress(what: string): void {
  current = what;
  show();
  if (process.stderr.isTTY) timer ??= setInterval(show, 1_000);
}

export function endProgress(): void {
  clearInterval(timer);
  if (process.stderr.isTTY) process.stderr.write(CLEAR_LINE);
}

function show(): void {
  const line = `${(performance.now() / 1_000).toFixed(0).padStart(4)} s  ${current}`;
  const { isTTY, columns } = process.stderr;
  process.stderr.write(isTTY ? CLEAR_LINE + line.slice(0, (columns || 80) - 1) : `${line}\n`);
}
