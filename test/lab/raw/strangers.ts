// Strangers who present a self-made chain of certificates to a port that begins with TLS. They run in a
// process of their own, so that their handshakes do not delay the clients that a test observes:
// `bun strangers.ts PORT CERT_FILE KEY_FILE PER_SECOND SECONDS`.

import type { JsonObject } from "../member.ts";

/** The time for the last handshakes to end. */
const LAST_MILLIS = 500;

/** Begins `perSecond` handshakes at the start of each second, and resolves soon after the last ones. */
export async function strangers(port: number, tls: JsonObject, perSecond: number, seconds: number) {
  const args = [port, tls["cert_file"], tls["key_file"], perSecond, seconds].map(String);
  const code = await Bun.spawn([process.execPath, import.meta.path, ...args], { stderr: "inherit" }).exited;
  if (code !== 0) throw new Error(`the strangers' process exited with ${code}`);
}

if (import.meta.main) {
  const [port, certFile = "", keyFile = "", perSecond, seconds] = process.argv.slice(2);
  const [cert, key] = await Promise.all([Bun.file(certFile).text(), Bun.file(keyFile).text()]);
  const options = {
    hostname: "127.0.0.1",
    port: Number(port),
    tls: { cert, key, rejectUnauthorized: false },
    socket: { data() {}, error() {} },
  };
  for (let second = 0; second < Number(seconds); second++) {
    for (let i = 0; i < Number(perSecond); i++) Bun.connect(options).catch(() => {});
    await Bun.sleep(1_000);
  }
  await Bun.sleep(LAST_MILLIS);
  process.exit(0);
}
