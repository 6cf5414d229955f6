// The remote gateway that a load simulates: its name and its INFO lines. Source: gateway.md §1.2, §3.5.

export const LOAD_GATEWAY = "LOAD";

/** The INFO of the load's gateway. An old gateway doesn't announce all its interest by itself. */
export function gatewayInfo(listenPort: number, old = false): string {
  const url = `127.0.0.1:${listenPort}`;
  const info = {
    server_id: "BENCHLOAD",
    server_name: "bench-load",
    version: "2.15.2",
    proto: 1,
    host: "127.0.0.1",
    port: listenPort,
    headers: true,
    max_payload: 1_048_576,
    gateway: LOAD_GATEWAY,
    gateway_urls: [url],
    gateway_url: url,
    gateway_nrp: true,
    ...(old ? {} : { gateway_iom: true }),
  };
  return `INFO ${JSON.stringify(info)}\r\n`;
}

/** 2 starts the interest snapshot of an account; 3 completes it. */
export function gatewayCommand(command: 2 | 3, account: string): string {
  const info = { gateway: LOAD_GATEWAY, gateway_cmd: command, gateway_cmd_payload: btoa(account) };
  return `INFO ${JSON.stringify(info)}\r\n`;
}
