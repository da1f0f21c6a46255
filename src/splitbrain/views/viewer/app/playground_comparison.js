// Failure detectors that watch the same heartbeats: the peer's silence, each timeout across it, and a score.
// The timeouts are the timers that the monitor has set, and the score comes from detector_comparison.py.

const { el, playground } = sb;
const { perRun, kindOf, nextTimer, sendingTimers } = sb.viewParts;
const SPAN_INTERVALS = 40;
const RULE_SPAN_INTERVALS = 20; // a rule's run is short
const DETECTION_WIDTH = 110; // of the label "after 1.8 s", to the left of its mark
const TONES = ['text/1', 'accent', 'ok', 'muted'];
const [LEFT, TOP, BOTTOM, NAMES_WIDTH] = [52, 32, 330, 78];
const NAME_HEIGHT = 24;
const BAND_FONT = 18; // must agree with the style sheet

const compared = () => sb.run.comparison_of_detectors;
const colorOf = (place) => ({ color: sb.color(TONES[place % TONES.length]) });
const intervalUs = () => sb.readTime(String(playground.setting('parameters.interval'))) || 1e6;
const seconds = (us) => (us == null ? '–' : sb.time(us, 1));

/**
 * The monitor's states, as {us, heardUs, timeouts}: from `us` on, the peer has been silent since `heardUs`,
 * and `timeouts` has the silence at which each detector suspects it. A monitor that is down has no `heardUs`.
 */
const states = perRun(() => {
  const found = [];
  for (const event of sb.lane(compared().monitor)) {
    const [kind, us, before] = [kindOf(event), sb.t[event], found.at(-1)];
    if (kind === 'crash') found.push({ us, timeouts: {} });
    if (!['start', 'message', 'timer'].includes(kind)) continue;
    const { effects = [], delta = {} } = sb.event(event);
    const isHeard = kind === 'start' || Object.keys(delta).some((field) => field.startsWith('watched'));
    const timers = effects.filter(({ set, cancel }) => (set ?? cancel)?.$ === 'Expire');
    if (!isHeard && !timers.length) continue;
    const state = isHeard ? { us, heardUs: us, timeouts: {} } : { ...before, us, timeouts: { ...before?.timeouts } };
    for (const { set, cancel, after } of timers) state.timeouts[(set ?? cancel).detector] = set && us - state.heardUs + after;
    found.push(state);
  }
  return found;
});
const stateTimes = perRun(() => states().map(({ us }) => us));

/** Returns the states from a time until the time shown, each with its `start` and `end`. */
const statesSince = (from) => {
  const shown = states().slice(Math.max(0, sb.lastAtMost(stateTimes(), from)), sb.lastAtMost(stateTimes(), sb.now) + 1);
  return shown.map((state, at) => ({ ...state, start: Math.max(from, state.us), end: shown[at + 1]?.us ?? sb.now }));
};

/** Returns what has been done to the network and to the nodes, as {text, from, until}, in order. */
const disturbances = () => {
  const lapses = playground.nodes().flatMap((name) => sb.lapses(name).map(([kind, from, until]) => (
    { text: `${name} ${kind === 'crash' ? 'crashed' : 'paused'}`, from, until, look: 'lapse' }
  )));
  const faults = sb.run.faults.map((fault) => (
    { text: fault.cut.length ? 'partition' : playground.conditionText(fault), from: fault.from_us, until: fault.until_us ?? sb.now, look: 'network' }
  ));
  return [...lapses, ...faults].filter(({ text }) => text).sort((a, b) => a.from - b.from);
};

/** Returns the chart's extent, and the functions `x` and `y` that place a time and a silence in it. */
const scales = (from, span, shown) => {
  const right = !sb.narrow.matches && innerWidth > 1.55 * innerHeight ? 760 : 480;
  const step = 4 * intervalUs(); // the height changes rarely, so that a timeout is seen to move
  const longest = Math.max(...shown.flatMap(({ timeouts }) => Object.values(timeouts).filter(Boolean)));
  const top = step * Math.max(1, Math.ceil(longest / step));
  const place = (us) => LEFT + ((right - LEFT) * (us - from)) / span;
  const x = (us) => place(Math.max(from, Math.min(us, sb.now)));
  const y = (us) => BOTTOM - (BOTTOM - TOP) * Math.min(1, us / top);
  return { from, span, right, top, place, x, y };
};

const axes = ({ from, span, right, top, place, y }) => [
  [0, 1, 2, 3, 4].map((quarters) => (quarters * top) / 4).map((us) => [
    el('path', { class: 'grid', d: `M${LEFT},${y(us)}H${right}` }),
    el('text', { x: LEFT - 6, y: y(us) + 6, 'text-anchor': 'end' }, `${+(us / 1e6).toFixed(2)} s`),
  ]),
  [0, 1, 2, 3].map((at) => (Math.ceil((4 * from) / span) + at) * (span / 4)).map((us) => (
    el('text', { x: place(us), y: BOTTOM + 26, 'text-anchor': 'middle' }, `${+(us / 1e6).toFixed(3)} s`)
  )),
];

/** Draws the disturbances. The latest is always named, and earlier names move left or give way. */
const bands = ({ x, right }) => {
  const shown = disturbances().filter(({ from, until }) => x(from) < x(until));
  let free = right + NAMES_WIDTH;
  const label = ({ text, from, look }) => {
    free = Math.min(x(from), free - BAND_FONT * playground.space.textWidth(text, 700) - 12);
    return free > 0 && el('text', { class: `band ${look}`, x: free, y: TOP - 10 }, text);
  };
  const area = ({ from, until, look }) => el('rect', { class: look, x: x(from), y: TOP, width: x(until) - x(from), height: BOTTOM - TOP });
  return [el('g', { class: 'bands' }, shown.map(area)), shown.toReversed().map(label)];
};

const silence = (shown, { x, y, top }) => {
  const tooth = ({ heardUs, start, end }) => (
    `M${x(start)},${BOTTOM}V${y(start - heardUs)}L${x(Math.max(start, Math.min(end, heardUs + top)))},${y(end - heardUs)}H${x(end)}V${BOTTOM}`
  );
  return el('path', { class: 'silence', d: shown.filter(({ heardUs }) => heardUs !== undefined).map(tooth).join('') });
};

const timeoutLines = (shown, { x, y }) => {
  const lines = compared().detectors.map(({ name }, place) => {
    const piece = ({ timeouts, start, end }, at) => (timeouts[name] ? `${shown[at - 1]?.timeouts[name] ? 'L' : 'M'}${x(start)},${y(timeouts[name])}H${x(end)}` : '');
    return { name, style: colorOf(place), d: shown.map(piece).join(''), latest: shown.at(-1)?.timeouts[name] };
  });
  const named = lines.filter(({ latest }) => latest).sort((a, b) => b.latest - a.latest);
  let taken = TOP - 10; // the names are stacked downwards
  const label = ({ name, style, latest }) => {
    taken = Math.max(taken + NAME_HEIGHT, y(latest) + 7);
    return el('text', { class: 'name', x: x(sb.now) + 16, y: taken, style }, sb.short(name, 6));
  };
  return [lines.map(({ d, style }) => el('path', { class: 'timeout', d, style })), named.map(label)];
};

/** Returns how long after a crash the suspicion at `us` came, unless a late heartbeat has taken it back since. */
const detectionTime = (detections, us) => {
  const own = detections.find((one) => one.at_us === us);
  const latest = own && detections.findLast((one) => one.crash_us === own.crash_us && one.at_us <= sb.now);
  return own === latest ? own?.latest_us : null;
};

/** Marks each suspicion where the silence met the timeout. The ring has its detector's colour. */
const suspicionMarks = (pieces, { from, x, y }) => compared().detectors.flatMap(({ name, mistakes, right, detections }, place) => {
  // The detection time stands above the detector's line, unless that line has just come down through there.
  const labelY = (us, silenceUs) => {
    const beside = pieces.filter(({ start, end }) => start < us && x(end) > x(us) - DETECTION_WIDTH);
    return beside.some(({ timeouts }) => timeouts[name] && y(timeouts[name]) < y(silenceUs) - 8) ? 21 : -9;
  };
  const mark = (us, look, sign) => {
    const heardUs = states()[sb.lastAtMost(stateTimes(), us)]?.heardUs ?? us;
    const tookUs = detectionTime(detections, us);
    return el(
      'g', { class: `suspicion ${look}`, transform: `translate(${x(us)},${y(us - heardUs)})`, style: colorOf(place) },
      el('circle', { r: 12 }), el('path', { d: sign }),
      tookUs != null && x(us) > LEFT + DETECTION_WIDTH && el('text', { x: -17, y: labelY(us, us - heardUs) }, `after ${seconds(tookUs)}`),
    );
  };
  const shown = (times) => times.slice(sb.lastAtMost(times, from) + 1, sb.lastAtMost(times, sb.now) + 1);
  return [shown(mistakes).map((us) => mark(us, 'mistake', 'M-4.5,-4.5L4.5,4.5M-4.5,4.5L4.5,-4.5')), shown(right).map((us) => mark(us, 'right', 'M-5.5,0L-2,4.5L5.5,-4.5'))];
});

const chart = () => {
  const intervals = playground.scriptedRule() ? RULE_SPAN_INTERVALS : SPAN_INTERVALS;
  const span = intervals * intervalUs();
  const from = Math.max(0, sb.now - span);
  const shown = statesSince(from);
  const scale = scales(from, span, shown);
  return el(
    'svg', { class: 'chart comparison', viewBox: `0 0 ${scale.right + NAMES_WIDTH} 362`, role: 'img', 'aria-label': 'The silence and the timeouts' },
    [bands(scale), axes(scale), silence(shown, scale), timeoutLines(shown, scale), suspicionMarks(shown, scale)].map((layer) => el('g', {}, layer)),
  );
};

const score = () => {
  const timeouts = statesSince(sb.now).at(-1)?.timeouts ?? {};
  const row = ({ name, mistakes, detections }, place) => {
    const meanUs = detections.findLast((one) => one.at_us <= sb.now)?.mean_us;
    const cells = [seconds(timeouts[name]), String(sb.lastAtMost(mistakes, sb.now) + 1), seconds(meanUs)];
    return el('tr', { style: colorOf(place), data: { key: name } }, el('th', { scope: 'row' }, name), cells.map((text) => el('td', {}, text)));
  };
  const heads = ['timeout now', '✕ false suspicions', '✓ mean detection time'].map((text) => el('th', { scope: 'col' }, text));
  return el('table', { class: 'score' }, el('tr', {}, el('td', {}), heads), compared().detectors.map(row));
};

const windowNote = () => {
  const size = playground.setting('parameters.detectors.phi.window');
  return size ? ` Phi learns its timeout from the last ${size} intervals between heartbeats.` : '';
};

/** Returns the view, if the run compares detectors on one link. `suspectedBy(name)` gives a node's badge. */
sb.views.comparison = (suspectedBy) => {
  if (!compared()) return null;
  const { monitor, peer } = compared();
  return {
    title: `${peer}'s silence, and each detector's timeout`,
    note: `Grey: the time since ${peer}'s last heartbeat. A detector suspects ${peer} when that reaches its line.${windowNote()}`,
    suggestion: `Crash ${peer}: who notices first? Restart it, and raise the jitter. Then try a little loss.`,
    node: (name) => (name === monitor ? { lines: ['monitor'], tone: 'crash' } : { lines: [], badge: suspectedBy(name) }),
    timer: (name) => name === peer && nextTimer(name, sendingTimers()), // the monitor sends to nobody
    state: () => [chart(), score()],
  };
};
