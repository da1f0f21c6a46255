// The entries of a node's menu that fire its timers early.

const { unwrap } = sb.viewParts;
const MAX_TIMEOUTS = 3;

// What the timers of the bundled protocols do. Each function takes the timer's fields, and returns
// nothing if the timer has no effect that a class could see.
const EFFECTS = new Map(Object.entries({
  BeatDue: () => 'send a heartbeat',
  Expire: ({ peer }) => peer && `suspect ${peer}`,
  CleanupDue: ({ member }) => member && `forget ${member}`,
  SampleDue: () => null,
  CycleDue: () => 'begin the next round',
  PhaseDrawn: () => 'begin the first round',
  ElectionTimeout: () => 'start an election',
  HeartbeatDue: () => 'send a heartbeat',
  QuorumDue: () => 'check the quorum',
  LeaseDue: () => 'end the lease',
  PromiseDue: () => 'allow votes again',
  BatchDue: () => 'send the batch',
  ChunkTimeout: () => 'stop waiting for a snapshot chunk',
  TransferDue: () => 'give up the transfer',
  VotesDue: () => 'stop waiting for votes',
  AcksDue: () => 'resend the decision',
  StillInDoubt: () => 'ask for the decision',
}));

/** Returns the words of a class name: "AntiEntropyTimeout" gives "anti entropy timeout". */
const wordsOf = (name) => name.replace(/([a-z\d])([A-Z])/g, '$1 $2').replaceAll('_', ' ').trim().toLowerCase();

const effectOf = (timer) => (EFFECTS.has(timer.$) ? EFFECTS.get(timer.$)(timer) : wordsOf(String(timer.$ ?? 'timer')));

/** Returns a [label, action] that fires the node's next timer, for each class of timer. */
sb.playground.timeouts = (name) => {
  const byClass = Map.groupBy(sb.timers(name, sb.cursor), ({ timer }) => timer.$);
  const next = [...byClass.values()].map(([{ timer }]) => ({ type: timer.$, effect: effectOf(unwrap(timer)) }));
  return next.filter(({ effect }) => effect).slice(0, MAX_TIMEOUTS).map(({ type, effect }) => [`Time out: ${effect}`, { fire: name, type }]);
};
