// Hosts on one switch, each a network namespace with its own address and firewall. Unlike a `Wan`, it has no
// delay, and the kernel passes its packets, so that many can run at once. The tests reach every address.

import { $, type Subprocess } from "bun";
import { whyNo } from "../skip.ts";
import { whyNoWan } from "./wan.ts";

/** The subnets of 256 addresses in 198.18.0.0/15, which RFC 2544 reserves for tests. */
const SUBNET_COUNT = 512;

export function whyNoLan(): string | undefined {
  return whyNoWan() ?? whyNo("nft", Bun.which("nft"));
}

/** Whether this process has a network namespace of its own. A `Lan` adds a device to it. In the machine's
 *  namespace, other tests' servers would announce its address, and Chromium would abort its requests. */
export const IS_ISOLATED = process.env["ISTHMUS_TEST_ISOLATED"] === "1";

/** Put before a command to run it in a new network namespace, in which it can open a `Lan`. */
export const ISOLATED = [
  ...["unshare", "--net", "env", "ISTHMUS_TEST_ISOLATED=1"],
  ...["sh", "-c", 'ip link set dev lo up && exec "$@"', "sh"],
];

export interface LanHost {
  readonly address: string;
  /** Put before a command to run it on this host. */
  readonly enter: readonly string[];
  /** Replaces the rules for arriving packets, which are in the syntax of nftables. */
  filter(rules: readonly string[]): Promise<void>;
}

export class Lan implements AsyncDisposable {
  /** The first three bytes of all addresses. */
  prefix = "";
  /** A namespace lasts as long as its process, which ends when its standard input closes. */
  readonly #holders: Subprocess<"pipe">[] = [];

  static async open(): Promise<Lan> {
    if (!IS_ISOLATED) throw new Error("a Lan needs a process with its own network namespace");
    const lan = new Lan();
    const pid = await lan.#newNamespace();
    // A device's name is unique in its namespace, so creating it reserves the subnet.
    for (let subnet = 0; subnet < SUBNET_COUNT; subnet++) {
      const device = `isthmus-${subnet}`;
      const added = await $`ip link add name ${device} type veth peer name tests netns ${pid}`
        .nothrow()
        .quiet();
      if (added.exitCode !== 0) continue;
      lan.prefix = `198.${18 + (subnet >> 8)}.${subnet & 255}`;
      await ip(pid, "link add name switch up type bridge", "link set dev tests master switch up");
      await ip(process.pid, `address add ${lan.prefix}.254/24 dev ${device}`, `link set dev ${device} up`);
      return lan;
    }
    await lan[Symbol.asyncDispose]();
    throw new Error("cannot create a veth device");
  }

  /** Adds the host whose address ends in `number`, from 1 to 253. */
  async add(number: number): Promise<LanHost> {
    const [address, port] = [`${this.prefix}.${number}`, `port${number}`];
    const pid = await this.#newNamespace();
    const cable = `link add name ${port} master switch up type veth peer name eth0 netns ${pid}`;
    await ip(this.#holders[0]!.pid, cable);
    await ip(pid, "link set dev lo up", `address add ${address}/24 dev eth0`, "link set dev eth0 up");
    const filter = async (rules: readonly string[]): Promise<void> => {
      const chain = ["type filter hook input priority 0", ...rules, ""].join(";");
      await $`${enterOf(pid)} nft ${`flush ruleset; table ip lan { chain input { ${chain} }; }`}`.quiet();
    };
    return { address, enter: enterOf(pid), filter };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const holder of this.#holders.splice(0)) {
      await holder.stdin.end();
      await holder.exited;
    }
  }

  /** Returns the id of the process that holds it. */
  async #newNamespace(): Promise<number> {
    const holder = Bun.spawn(["unshare", "--net", "sh", "-c", "echo; exec cat"], { stdin: "pipe" });
    this.#holders.push(holder);
    const { done } = await holder.stdout.getReader().read();
    if (done) throw new Error("cannot create a network namespace");
    return holder.pid;
  }
}

function enterOf(pid: number): string[] {
  return ["nsenter", `--net=/proc/${pid}/ns/net`];
}

async function ip(pid: number, ...commands: readonly string[]): Promise<void> {
  await $`${enterOf(pid)} ip -batch - < ${Buffer.from(`${commands.join("\n")}\n`)}`.quiet();
}
