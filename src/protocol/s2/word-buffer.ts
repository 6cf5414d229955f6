// A buffer that can be read and written by the byte and by the word. Creating a DataView can take longer than
// decoding a small S2 block, so the view is created once and kept with its buffer.

export class WordBuffer {
  readonly words: DataView;

  constructor(readonly bytes: Uint8Array) {
    this.words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }
}
