// The streams of the sidecar suite, managed through each region's own JetStream. They are in memory, so that
// the disk is not the limit.

import { type JetStreamManager, jetstreamManager, StorageType } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { otherOf, PASSWORD, type Region } from "./regions.ts";

/** The messages that a journal keeps, and so the number that its mirror has to copy. */
export const JOURNAL_COUNT = 20_000;

export class Streams {
  #mirrorCount = 0;

  private constructor(
    private readonly region: Region,
    private readonly manager: JetStreamManager,
  ) {}

  /** Creates the region's journal. */
  static async open(region: Region, port: number): Promise<Streams> {
    const connection = await connect({ port, user: "shop", pass: PASSWORD });
    const manager = await jetstreamManager(connection, { timeout: 20_000 });
    await manager.streams.add({
      name: `JOURNAL_${region}`,
      subjects: [`journal.${region}.>`],
      storage: StorageType.Memory,
      max_msgs: JOURNAL_COUNT,
    });
    return new Streams(region, manager);
  }

  async journalCount(): Promise<number> {
    return (await this.manager.streams.info(`JOURNAL_${this.region}`)).state.messages;
  }

  /** Starts a new mirror of the other region's journal. */
  async addMirror(): Promise<void> {
    const other = otherOf(this.region);
    this.#mirrorCount++;
    const mirror = { name: `JOURNAL_${other}`, external: { api: `$JS.${other}.API` } };
    await this.manager.streams.add({ name: this.#mirror, storage: StorageType.Memory, mirror });
  }

  async mirrored(): Promise<{ readonly messages: number; readonly bytes: number }> {
    return (await this.manager.streams.info(this.#mirror)).state;
  }

  async deleteMirror(): Promise<void> {
    await this.manager.streams.delete(this.#mirror);
  }

  get #mirror(): string {
    return `MIRROR_${this.region}_${this.#mirrorCount}`;
  }
}
