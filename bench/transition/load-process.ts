// Process that simulates the remote region and its clients on a core of its own, controlled over IPC.

import { answer } from "../lib/worker.ts";
import { churn } from "./churn.ts";
import type { Answer, Question, Sample } from "./messages.ts";
import { moveInterest } from "./moving.ts";
import { receiveInterest } from "./receiving.ts";
import { RemoteRegion } from "./remote-region.ts";
import { sendInterest, threshold } from "./sending.ts";
import type { Steps } from "./steps.ts";

let region: RemoteRegion | undefined;
let steps: Steps<Sample>;

answer(async (question: Question): Promise<Answer> => {
  if (question.ask === "listen") {
    region = new RemoteRegion(question.old, question.tls);
    return region.port;
  }
  if (region === undefined) throw new Error("nothing listens yet");
  switch (question.ask) {
    case "receive":
      steps = receiveInterest(region, question.system, question.spec);
      return (await steps.next()).value;
    case "send":
      steps = sendInterest(region, question.system, question.spec);
      return (await steps.next()).value;
    case "next":
      return (await steps.next(question.warmUpMillis)).value;
    case "threshold":
      return threshold(region, question.system, question.spec);
    case "move":
      return moveInterest(region, question.system, question.spec);
    case "churn":
      return churn(region, question.system, question.spec);
  }
});
