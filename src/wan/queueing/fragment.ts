// A large message crosses a resumable link in fragments, so that other flows' messages can be sent between
// them. A channel number identifies the message to which a fragment belongs.

/** The maximum number of fragmented messages in flight at one time. */
export const CHANNELS_MAX = 256;

export interface Fragment {
  /** A number below CHANNELS_MAX. The message occupies the channel from its first fragment to its last. */
  readonly channel: number;
  /** The whole message: its control line, its payload and the final CRLF. */
  readonly message: Uint8Array;
  readonly from: number;
  readonly to: number;
}

export interface FragmentWriter {
  writeFragment?(fragment: Fragment): void;
}
