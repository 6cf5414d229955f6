// The results that the parser can return. They are numbers, so that switch statements over them compile to
// jumps.

export const Op = {
  /** More bytes are needed. */
  Starved: 0,
  /** The peer violated the protocol. The reader's `fault` gives the reason. */
  Broken: 1,
  /** PUB, HPUB, RMSG, LMSG or HMSG, complete with its payload. */
  Message: 2,
  Ping: 3,
  Pong: 4,
  Ok: 5,
  Err: 6,
  Info: 7,
  Connect: 8,
  /** SUB, RS+ or LS+. */
  Subscribe: 9,
  /** UNSUB, RS- or LS-. */
  Unsubscribe: 10,
  /** A+ */
  AccountAdd: 11,
  /** A- */
  AccountRemove: 12,
  /** A message or interest line with a carriage return inside, which the parser skipped with its payload. */
  Ambiguous: 13,
} as const;

export type Op = (typeof Op)[keyof typeof Op];

/** The name of each kind in a trace. RS+ and LS+ appear as SUB. */
export const OP_VERBS: Readonly<Record<Op, string>> = {
  [Op.Starved]: "",
  [Op.Broken]: "?",
  [Op.Message]: "PUB",
  [Op.Ping]: "PING",
  [Op.Pong]: "PONG",
  [Op.Ok]: "+OK",
  [Op.Err]: "-ERR",
  [Op.Info]: "INFO",
  [Op.Connect]: "CONNECT",
  [Op.Subscribe]: "SUB",
  [Op.Unsubscribe]: "UNSUB",
  [Op.AccountAdd]: "A+",
  [Op.AccountRemove]: "A-",
  [Op.Ambiguous]: "?",
};
