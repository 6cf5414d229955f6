// A large message crosses a resumable link in fragments, so that the messages of other flows can pass
// between.

/** Maximum number of messages that are unfinished at one time. */
export const CHANNELS_MAX = 256;

export interface Fragment {
  /** Below CHANNELS_MAX. The message occupies it from its first fragment to its last. */
  readonly channel: number;
  /** The whole line, with payload and CRLF. */
  readonly message: Uint8Array;
  readonly from: number;
  readonly to: number;
}

export interface FragmentWriter {
  writeFragment?(fragment: Fragment): void;
}
