// Time in the picture: where each message is, how fast a run plays, and which time is idle.

const { playground } = sb;
const HOP_S = 0.6; // seconds of playback that the median message takes
const IDLE_HOPS = 2.5; // a quiet period plays no longer than this many messages in a row
const LOSS_HOPS = 0.3; // how long the mark of a lost message stays
const DEFAULT_LATENCY_US = 1e4; // of a run without messages
const HALF_SPREAD_BEATS = 15; // among dots, a rumor gets half of its way in this many beats
const LOOKAHEAD_NODE_US = 5e9; // the cost of simulating is the time multiplied by the nodes: 5 s of 1,000 nodes
const RERUN_NODE_US = 4e10;
const NOTICE_US = 2e6;
const MAX_MESSAGES = 300;
const OBSERVES = 4; // a flag of event_columns.py

const kindOf = (i) => sb.kinds[sb.kind[i]];

/** Returns the median time from send to delivery, or 0 if no message took any time. */
const medianLatency = () => {
  const times = [];
  sb.src.forEach((src, i) => {
    if (src >= 0 && src !== sb.node[i] && sb.cause[i] >= 0 && kindOf(i) === 'message') times.push(sb.t[i] - sb.t[sb.cause[i]]);
  });
  const positive = Float64Array.from(times.filter(Boolean)).sort();
  return positive[positive.length >> 1] ?? 0;
};

/** Returns the times of all events but those timers that neither send nor observe anything. */
const activeTimes = () => {
  const isActive = sb.kind.map((_, i) => kindOf(i) !== 'timer' || (sb.marks[i] & OBSERVES) !== 0);
  sb.src.forEach((src, i) => {
    if (src >= 0 && sb.cause[i] >= 0) isActive[sb.cause[i]] = 1;
  });
  return sb.t.filter((_, i) => isActive[i]);
};

/** Among dots, only the news and the faults can be seen. */
const visibleTimes = () => Float64Array.from([...(sb.run.series.coverage?.rumors ?? []).flatMap(({ t }) => t), ...sb.run.faults.flatMap((fault) => [fault.from_us, fault.until_us ?? fault.from_us])]).sort();

const measures = new WeakMap(); // by run
const measured = () => measures.get(sb.run) ?? measures.set(sb.run, {}).get(sb.run);

playground.latency = () => {
  const preset = playground.preset();
  measured().latency ??= medianLatency() || (preset ? HOP_S * preset.speed * 1e6 : DEFAULT_LATENCY_US);
  return measured().latency;
};

/** Returns the time that plays in `HOP_S`. The ring follows messages, whereas dots follow a rumor through its rounds. */
playground.beat = () => {
  const times = playground.isDots() && !playground.preset() && sb.run.series.coverage?.rumors[0].t;
  return Math.max(playground.latency(), times ? (times[times.length >> 1] - times[0]) / HALF_SPREAD_BEATS : 0);
};

/** Returns the default speed in simulated seconds per second: 1, 2 or 5 times a power of ten. */
playground.speed = () => {
  if (playground.preset()) return playground.preset().speed;
  const exact = playground.beat() / 1e6 / HOP_S;
  const power = 10 ** Math.floor(Math.log10(exact));
  const rounded = [1, 2, 5, 10].find((digit) => exact / power < 1.5 * digit) * power;
  return Math.max(1e-4, Math.min(2, Number(rounded.toPrecision(1))));
};

/** A playground's timing is made to be watched, and it is idle while it waits for the teacher. */
playground.skipsIdle = () => playground.isShown() && !playground.preset();

/** Returns how many times faster than usual the time `us` plays because it is idle, and until when. */
const idleAt = (us) => {
  measured().active ??= playground.isDots() ? visibleTimes() : activeTimes();
  const { active } = measured();
  const at = sb.lastAtMost(active, us);
  const [from, until] = [active[at] ?? sb.from_us, active[at + 1] ?? sb.run.end_us];
  return { rate: Math.max(1, (until - from) / (IDLE_HOPS * playground.beat())), until };
};

/** Returns the budget that playback needs between two times, if it skips only idle time. */
const costBetween = (from, to) => {
  let cost = 0;
  for (let now = from; now < Math.min(to, sb.run.end_us);) {
    const { rate, until } = idleAt(now);
    cost += (Math.min(until, to) - now) / rate;
    now = until;
  }
  return cost;
};

/** Returns the time that playback reaches when it has `budget` µs to spend. Idle time and routine traffic cost less. */
sb.advance = (budget) => {
  if (!playground.skipsIdle()) return sb.now + budget;
  let [now, left] = [sb.now, budget];
  while (now < sb.run.end_us) {
    const [idle, routine] = [idleAt(now), playground.hasteAt(now, costBetween)];
    const [rate, until] = [idle.rate * routine.haste, Math.min(idle.until, routine.until)];
    if (now + left * rate <= until) return now + left * rate;
    left -= (until - now) / rate;
    now = until;
  }
  return now;
};

// -- the cost of many nodes ---------------------------------------------------------------------

let nextCount = 0; // the number of nodes, while a change of it is under way

/** Limits a time to simulate in advance, because every action waits for it. */
playground.affordable = (us) => Math.min(us, Math.round(LOOKAHEAD_NODE_US / Math.max(nextCount, sb.run.header.nodes.length)));

let wentBack = null; // the time to which a change of a setting last went back

/** Returns why the time has jumped, for a while after it has. */
playground.rewindNotice = () => {
  if (Math.abs(sb.now - wentBack) > NOTICE_US) wentBack = null;
  return wentBack !== null && `Back at ${sb.time(wentBack, 1)}: the whole run would take too long to repeat.`;
};

/** Changes a setting, which repeats the run. Minutes of many nodes would take too long, so that run resumes at its first rumor, or at 0. */
playground.set = async (path, value) => {
  wentBack = null;
  if (path === 'nodes' || playground.isDots()) {
    nextCount = path === 'nodes' ? value : sb.run.header.nodes.length;
    const us = [sb.now, sb.run.series.coverage?.rumors[0].t[0], 0].find((one) => one * nextCount <= RERUN_NODE_US);
    if (us < sb.now) wentBack = us;
    sb.goTime(us);
    const until = `${Math.round(us) + playground.affordable(1e7)}us`;
    playground.change(() => ({ do: 'run', until }));
  }
  await playground.change(() => ({ do: 'set', path, value }));
  nextCount = 0;
};

// -- messages -----------------------------------------------------------------------------------

/** Returns whether a message waits at a paused node, which records it only when it resumes. */
const waitsAt = (node, arrival) => sb.lapses(node).some(([kind, , until]) => kind === 'pause' && until === arrival);

/** Returns how much of its way a message has gone, and whether it is lost there. */
const progress = ({ to, us, end }) => {
  const usual = (sb.now - us) / playground.latency();
  if (end?.kind === 'drop') {
    // A message that the network discards as it is sent is shown going part of its way.
    const last = Math.min(1, (end.t - us) / playground.latency()) || LOSS_HOPS;
    return { part: Math.min(usual, last), lost: usual >= last && sb.now >= end.t };
  }
  if (waitsAt(to, end?.t ?? sb.run.end_us)) return { part: Math.min(1, usual) };
  return { part: end ? (sb.now - us) / (end.t - us || 1) : Math.min(0.9, usual) };
};

const recentDrops = () => {
  const found = [];
  const linger = LOSS_HOPS * playground.latency();
  for (let i = sb.cursor; i >= 0 && sb.t[i] > sb.now - 2 * linger; i -= 1) {
    if (kindOf(i) !== 'drop' || sb.cause[i] < 0) continue;
    if (sb.t[i] === sb.t[sb.cause[i]] || sb.t[i] > sb.now - linger) found.push(i);
  }
  return found;
};

/**
 * Returns the messages in flight or just lost, oldest first, as {key, from, to, value, us, cause,
 * index, end, part, lost}. `end` is the event that delivers or drops one, if the run has it.
 */
playground.inFlight = () => {
  const ending = [...sb.underWay(sb.cursor, MAX_MESSAGES), ...recentDrops()].map((i) => ({ event: sb.cause[i], index: sb.event(i).index, dst: sb.node[i], end: sb.event(i) }));
  const sends = [...ending, ...sb.flying(sb.cursor).slice(-MAX_MESSAGES)].sort((a, b) => a.event - b.event || a.index - b.index);
  return sends.flatMap(({ event, index, dst, end }) => {
    const { id: cause, node: from, t: us, effects } = sb.event(event);
    const message = { key: `${cause} ${index}`, from, to: sb.run.nodes[dst], value: end?.value ?? effects?.[index]?.value, us, cause, index, end };
    return message.value !== undefined && message.to && from !== message.to ? [{ ...message, ...progress(message) }] : [];
  });
};
