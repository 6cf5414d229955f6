// The stages of a connection's input. The stage decides who receives the bytes that the transport delivers.
// Only LinkInput applies this table.
//
//   stage           the input
//   Session         is the NATS protocol, and goes to the link's session.
//   Queued          is not expected yet, because the accepted connection waits for its turn to begin.
//   FirstByte       shows whether the peer begins a TLS handshake.
//   Securing        is not trusted yet, because a TLS handshake is running or has failed.
//   Ciphertext      belongs to the outer socket of a TLS connection, and never reaches a session.
//   ProxyResponse   is an HTTP proxy's response to our CONNECT request.
//   HttpRequest     is the request that opens a WebSocket.
//   Upgrading       is too early, because that request has not been answered yet.
//   Opening         is the first frame of a resumable link, which identifies the link.
//   Frames          belongs to the resumable link that the connection carries.
//   Refusal         is the error with which the peer refuses our login, in place of its first frame.
//   Probe           is the first line of a gateway whose TLS handshake we only test.
//   Ignored         is dropped, because the connection is closing.

/** The stages in which a function receives the input in place of the session. */
export type Diversion =
  | "Queued"
  | "FirstByte"
  | "Securing"
  | "Ciphertext"
  | "ProxyResponse"
  | "HttpRequest"
  | "Upgrading"
  | "Opening"
  | "Frames"
  | "Refusal"
  | "Probe";

export type InputStage = "Session" | Diversion | "Ignored";

/** The stages that may follow each stage. Besides these, every stage can end in Ignored, which is final. */
export const INPUT_STAGES: Readonly<Record<InputStage, readonly InputStage[]>> = {
  Session: [
    "Queued",
    "FirstByte",
    "Securing",
    "Ciphertext",
    "ProxyResponse",
    "HttpRequest",
    "Opening",
    "Frames",
    "Probe",
  ],
  Queued: ["Session"],
  FirstByte: ["Session"],
  Securing: ["Session"],
  Ciphertext: [],
  ProxyResponse: ["Session"],
  HttpRequest: ["Upgrading"],
  Upgrading: ["Session"],
  Opening: ["Session"],
  // A connection on which we ask to resume a link changes its receiver when the peer answers.
  Frames: ["Frames", "Refusal"],
  Refusal: [],
  Probe: [],
  Ignored: [],
};

/** Receives the input of a diversion. The chunk is valid only during the call. */
export type InputReceiver = (chunk: Uint8Array) => void;
