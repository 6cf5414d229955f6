// The functions through which a core reaches its driver.

import type { Millis } from "../../lib/clock.ts";
import type { Driver } from "./driver.ts";

export function callsOf(driver: Driver) {
  const { tunnelPorts } = driver;
  return {
    dial: driver.dial.bind(driver),
    dialRoute: driver.dialRoute.bind(driver),
    dialLeaf: driver.dialLeaf.bind(driver),
    flushLarge: driver.flushLarge.bind(driver),
    setAccepting: tunnelPorts.setAccepting.bind(tunnelPorts),
    setLoopbackListener: tunnelPorts.setLoopbackListener.bind(tunnelPorts),
    wakeIn: driver.wakeIn.bind(driver),
    busyMillis: (): Millis => driver.ticker.busyMillis,
    readUntil: (): Millis => driver.readUntil,
  };
}
