// Lets a user's scenario pass quickly over the routine traffic between the lines of “What happened”.
//
// Suppose that messages take 1 ms, and a partition begins at 2 s. At a speed at which the messages can be
// followed, the heartbeats before the partition would play for minutes. So only a few messages around each
// line play at that speed. The stretch between two lines is given a limit, and so is all that precedes the first fault.

const { playground } = sb;
const WATCHED_BEATS = 3; // before and after a line, about the number of messages in a row that are not hurried
const ROUTINE_S = 1.5; // seconds of playback between two lines, at the default speed
const BEFORE_FAULT_S = 6; // seconds of playback before the first fault

/** Returns the periods around the times at which a line appears or changes, in order and disjoint. */
const watchedPeriods = () => {
  const margin = WATCHED_BEATS * playground.beat();
  const changes = sb.run.narration.flatMap(({ wordings }) => wordings.map(([since]) => since));
  // A line at the very end sums up the run, and has no messages of its own.
  const times = [...changes, ...sb.run.faults.map((fault) => fault.from_us)].filter((us) => us >= sb.from_us && us < sb.run.end_us);
  const periods = [];
  for (const us of Float64Array.from(times).sort()) {
    const last = periods.at(-1);
    if (last && us - margin <= last.until) last.until = us + margin;
    else periods.push({ from: Math.max(sb.from_us, us - margin), until: us + margin });
  }
  return periods;
};

/** Returns consecutive stretches of the run as {from, until, haste}. `cost` gives the µs of playback between two times. */
const planStretches = (cost) => {
  const perSecond = playground.speed() * 1e6;
  const firstFault = sb.run.faults.reduce((first, fault) => (fault.from_us >= sb.from_us ? Math.min(first, fault.from_us) : first), Infinity);
  const stretches = [];
  let reached = sb.from_us;
  for (const { from, until } of watchedPeriods()) {
    stretches.push({ from: reached, until: from, haste: Math.max(1, cost(reached, from) / (ROUTINE_S * perSecond)) });
    const split = from < firstFault && firstFault < until ? firstFault : from;
    stretches.push({ from, until: split, haste: 1 }, { from: split, until, haste: 1 });
    reached = until;
  }
  const beforeFault = firstFault === Infinity ? [] : stretches.filter(({ until }) => until <= firstFault);
  const total = beforeFault.reduce((sum, { from, until, haste }) => sum + cost(from, until) / haste, 0);
  for (const stretch of beforeFault) stretch.haste *= Math.max(1, total / (BEFORE_FAULT_S * perSecond));
  return stretches.filter(({ from, until }) => from < until);
};

const plans = new WeakMap(); // by run

/** Returns how many times faster than usual the time `us` plays, and until when. Whoever lowers the speed wants to see everything. */
playground.hasteAt = (us, cost) => {
  const usual = { haste: 1, until: Infinity };
  if (sb.run.guide || playground.cluster() || sb.speed < 0.99 * playground.speed()) return usual;
  if (!plans.has(sb.run)) {
    const stretches = planStretches(cost);
    plans.set(sb.run, { stretches, starts: stretches.map(({ from }) => from) });
  }
  const { stretches, starts } = plans.get(sb.run);
  const stretch = stretches[sb.lastAtMost(starts, us)];
  return stretch && us < stretch.until ? stretch : usual;
};
