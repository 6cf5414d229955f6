// The request to an HTTP proxy and the parsing of its response, without a socket.

import { describe, expect, test } from "bun:test";
import {
  connectRequest,
  type ProxyAnswer,
  ProxyReply,
  proxyAddress,
} from "../../../src/connection/net/proxy.ts";
import { proxyAt } from "./scripts.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (of: Uint8Array): string => new TextDecoder().decode(of);

test("a CONNECT request has the hub's host and port, IPv6 in brackets, and credentials if configured", () => {
  expect(connectRequest(proxyAt(1), "hub.example", 7422)).toBe(
    "CONNECT hub.example:7422 HTTP/1.1\r\nHost: hub.example:7422\r\n\r\n",
  );
  expect(connectRequest(proxyAt(1, { user: "pu", password: "pp" }), "::1", 7422)).toBe(
    "CONNECT [::1]:7422 HTTP/1.1\r\nHost: [::1]:7422\r\nProxy-Authorization: Basic cHU6cHA=\r\n\r\n",
  );
});

test("a proxy's address comes from its URL, and the port defaults to the scheme's", () => {
  const at = (url: string) => proxyAddress(proxyAt(1, { url }));
  expect(at("http://proxy.example:3128")).toEqual({ isSecure: false, host: "proxy.example", port: 3128 });
  expect(at("http://proxy.example")).toEqual({ isSecure: false, host: "proxy.example", port: 80 });
  expect(at("https://[::1]/")).toEqual({ isSecure: true, host: "::1", port: 443 });
  expect(at("socks5://proxy.example")).toBe(
    'proxy url scheme must be http or https: "socks5://proxy.example"',
  );
  expect(at("proxy")).toBe('invalid proxy url "proxy"');
});

describe("a proxy response", () => {
  const good = 'HTTP/1.1 200 Connection established\r\nVia: x\r\n\r\nINFO {"a":1}\r\n';

  test("can be split at any position, and the bytes after it are the hub's", () => {
    for (let cut = 0; cut <= good.length; cut++) {
      const reply = new ProxyReply();
      let rest = "";
      let answer: ProxyAnswer | null = null;
      for (const chunk of [good.slice(0, cut), good.slice(cut)]) {
        if (answer !== null) rest += chunk;
        else {
          answer = reply.feed(bytes(chunk));
          if (answer !== null) rest += text(answer.rest);
        }
      }
      expect(answer?.refusal).toBeNull();
      expect(rest).toBe('INFO {"a":1}\r\n');
    }
  });

  test("can arrive byte by byte", () => {
    const reply = new ProxyReply();
    const head = good.slice(0, good.indexOf("INFO"));
    const answers = [...head].map((char) => reply.feed(bytes(char)));
    expect(answers.pop()).toEqual({ refusal: null, rest: new Uint8Array(0) });
    expect(answers.every((answer) => answer === null)).toBe(true);
  });

  test("with an error status fails the dial with the proxy's text", () => {
    const refusal = (of: string): string | null | undefined => new ProxyReply().feed(bytes(of))?.refusal;
    expect(refusal("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")).toBe(
      "proxy CONNECT failed: 407 Proxy Authentication Required",
    );
    expect(refusal("HTTP/1.0 502\r\nX: y\r\n\r\n")).toBe("proxy CONNECT failed: 502");
    expect(refusal("HTTP/1.1 201 Created\r\n\r\n")).toBe("proxy CONNECT failed: 201 Created");
    expect(refusal("-ERR 'what'\r\n\r\n")).toBe("proxy CONNECT failed: response is not HTTP");
  });

  test("without an end fails the dial when it is too long", () => {
    const reply = new ProxyReply();
    expect(reply.feed(bytes("HTTP/1.1 200 OK\r\n"))).toBeNull();
    expect(reply.feed(bytes(`X: ${"y".repeat(20_000)}`))?.refusal).toBe(
      "proxy CONNECT failed: response is too long",
    );
  });
});
