// An Allowance is one share of a region's budget, and a Charge is what a single connection uses of an
// allowance. All amounts are in bytes.

export class Allowance {
  max = 0;
  used = 0;
  /** The bytes charged to closed connections whose data is still being removed. */
  leaving = 0;

  /** The number of free bytes. A region that reconnects sends its interest again before the old interest is
   *  removed, so there must be room for both. Up to `max` bytes of closed connections (`leaving`) are
   *  therefore not counted. */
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

  /** Adds to the charge without checking for room. A negative amount releases bytes. */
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
