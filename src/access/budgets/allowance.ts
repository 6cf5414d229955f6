// One part of a region's budget, and what a single connection uses of it. All amounts are bytes.

export class Allowance {
  max = 0;
  used = 0;
  /** Bytes of closed connections whose data is still being removed. */
  leaving = 0;

  /** Free bytes. A region that reconnects sends its interest again before the old interest is removed, so
   *  there must be room for both. The bytes in `leaving` therefore reduce the room only as far as they exceed
   *  `max`. */
  get room(): number {
    return Math.max(0, this.max - this.used - Math.max(0, this.leaving - this.max));
  }
}

export class Charge {
  bytes = 0;

  constructor(readonly allowance: Allowance) {}

  /** Returns false, and takes nothing, if there is not enough room. */
  take(bytes: number): boolean {
    if (bytes > this.allowance.room) return false;
    this.add(bytes);
    return true;
  }

  /** Adds without a check. A negative amount gives bytes back. */
  add(bytes: number): void {
    this.bytes += bytes;
    this.allowance.used += bytes;
  }

  clear(): void {
    this.add(-this.bytes);
  }

  /** Clears a charge whose memory is freed later. Returns a function to call once that memory is freed. */
  leave(): () => void {
    const { allowance, bytes } = this;
    this.clear();
    allowance.leaving += bytes;
    return () => {
      allowance.leaving -= bytes;
    };
  }
}
