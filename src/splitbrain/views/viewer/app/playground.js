// The playground of a core protocol: its layout, controls and narration. It is a panel that fills
// the page. playground_picture.js draws the nodes, and playground_protocols.js each protocol's state.

const { el } = sb;
const SPEEDS = [0.25, 0.5, 1, 2, 4, 8]; // multiples of the playground's own
const LOOKAHEAD_S = 20; // these three are seconds of playback
const REWIND_S = 5;
const SLIDER_S = 30;
const TICK_US = 1000; // actions take effect at whole milliseconds
const MAX_LINES = 100;

const given = () => sb.extra?.live?.offers.playground;
const isOpen = () => Boolean(given()) && sb.openPanels().includes('playground');
const button = (label, onclick, more = {}) => el('button', { type: 'button', onclick, data: { key: label }, ...more }, label);
const playbackUs = (seconds, speed = sb.speed) => Math.round(seconds * speed * 1e6);
const lookahead = (us) => `${Math.round(us) + playbackUs(LOOKAHEAD_S)}us`;

const parts = {};
const part = (name, tag = 'div', more = {}) => (parts[name] = el(tag, { class: name, ...more }));
let pending = 0; // changes of the run that are not shown yet
let queue = Promise.resolve();
let furthest = 0; // µs that playback has reached
let extending = false;

sb.playground = {
  view: () => sb.playgroundViews[given().name],
  nodes: () => sb.run.header.nodes,
  /** Returns the scenario's value at a dotted path. */
  setting: (path) => path.split('.').reduce((value, key) => value?.[key], sb.run.header.scenario),
  /** Returns the time at which an action would take effect. */
  nextTick: () => (Math.floor(sb.now / TICK_US) + 1) * TICK_US,
};

// -- changing the run ---------------------------------------------------------------------------

/** Sends the command that `make` returns after any earlier ones. Time stands still until it is shown. */
const change = (make) => {
  pending += 1;
  queue = queue.then(async () => {
    const answer = await sb.tell(make());
    await sb.catchUp();
    if (answer?.elsewhere) change(make);
    if (answer?.at_us) sb.goTime(answer.at_us);
    if (answer?.text) sb.say(answer.text);
  }).finally(() => {
    pending -= 1;
    sb.draw();
  });
  sb.draw();
  return queue;
};

sb.playground.act = (act) => change(() => ({ do: 'act', act, us: sb.playground.nextTick(), until: lookahead(sb.now), run: sb.live.state.run }));

/** Simulates further once playback comes close to the end of what is known. */
const extend = (us = sb.now) => {
  const { stop_us: stop, duration_us: end } = sb.live.state;
  if (extending || !sb.mayAct() || stop >= end || us + playbackUs(LOOKAHEAD_S / 4) < stop) return;
  extending = true;
  sb.tell({ do: 'run', until: lookahead(us) }).finally(() => {
    extending = false;
    sb.draw();
  });
};

let sought = null; // a time that has not been simulated yet
const seek = (us) => {
  sb.play(false);
  sought = us > sb.run.end_us && sb.mayAct() && !sb.live.state.over ? us : null;
  sb.goTime(us);
};
sb.on('load', () => sought !== null && queueMicrotask(() => seek(sought)));

/** Returns whether playback must wait: for the simulator, or for the teacher to finish an action. */
sb.isWaiting = () => isOpen() && (pending > 0 || (sb.now >= sb.run.end_us && !sb.live.state.over) || Boolean(document.querySelector('.menu, [data-drawing]')));

const step = () => seek(sb.t[sb.cursor + 1] ?? sb.now + playbackUs(1));
const rewind = () => seek(sb.now - playbackUs(REWIND_S));
const startOver = async () => {
  await change(() => ({ do: 'switch', branch: sb.live.state.branches[0].name }));
  furthest = 0;
  sb.goTime(0);
};

const save = async () => {
  const answer = await sb.tell({ do: 'save', us: Math.max(TICK_US, Math.ceil(sb.now / TICK_US) * TICK_US) });
  if (!answer) return;
  const link = el('a', { href: URL.createObjectURL(new Blob([answer.text])), download: `${sb.run.header.name}.yaml` });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
};

const showTools = () => {
  sb.play(false);
  sb.openPanels(['diagram', 'events', 'live']);
  sb.setSpan(Math.max(0, sb.now - playbackUs(SLIDER_S)), sb.now + playbackUs(REWIND_S));
};

// -- drawing ------------------------------------------------------------------------------------

const bar = () => {
  const host = window.labHost;
  const tabs = Object.entries(host?.playgrounds ?? { [given().name]: given().title });
  return [
    el(host ? 'button' : 'b', { class: 'brand', title: host && 'Lessons and scenarios', onclick: host?.home }, 'split', el('span', {}, 'brain')),
    el('nav', { 'aria-label': 'Protocols' }, tabs.map(([name, title]) => button(title, () => host?.play(name), { 'aria-current': name === given().name && 'page' }))),
    sb.mayAct() && [sb.joinButton(), button('Start over', startOver), button('Save', save, { title: 'Save a scenario file for splitbrain run' }), button('All tools', showTools)],
  ];
};

/** Returns a slider over a list of values. */
const slider = (label, values, current, words, choose) => el(
  'label', { data: { key: label } }, label,
  el('input', {
    type: 'range', max: values.length - 1, value: values.indexOf(current), 'aria-label': label, 'aria-valuetext': words, disabled: !sb.mayAct(),
    onchange: (event) => choose(values[event.target.value]),
  }),
  el('b', {}, words),
);

const parameter = ({ label, path, values }) => {
  const current = sb.playground.setting(path);
  return slider(label, values, current, { true: 'on', false: 'off' }[current] ?? String(current), (value) => change(() => ({ do: 'set', path, value })));
};

const clock = (us) => sb.time(us, given().speed < 0.1 ? 2 : 1);

const controls = () => {
  const length = playbackUs(SLIDER_S, given().speed);
  const end = Math.min(sb.live.state.duration_us, length * (1 + Math.floor(furthest / length + 0.1)));
  const { acts } = sb.live.state.branches.find(({ name }) => name === sb.live.state.branch);
  const pace = sb.speed === 1 ? 'real time' : `${+Math.max(sb.speed, 1 / sb.speed).toFixed(1)}× ${sb.speed < 1 ? 'slower' : 'faster'}`;
  return [
    button('Rewind', rewind), button(sb.playing() ? 'Pause' : '▶ Play', () => sb.play(!sb.playing()), { class: 'primary', data: { key: 'play' } }), button('Step', step),
    el(
      'div', { class: 'track' },
      el('input', { type: 'range', max: end / 1000, value: Math.round(sb.now / 1000), 'aria-label': 'Time', 'aria-valuetext': clock(sb.now), oninput: (event) => seek(event.target.value * 1000) }),
      acts.filter(({ at_us: us }) => us && us <= end).map(({ at_us: us }) => el('i', { style: { left: `${(100 * us) / end}%` } })),
    ),
    el('b', { class: 'now' }, clock(sb.now)),
    slider('Speed', SPEEDS.map((times) => times * given().speed), sb.speed, pace, sb.setSpeed),
  ];
};

const narration = () => {
  const lines = [...(sb.playground.view().narration?.() ?? []).map(({ us, ...line }) => ({ ...line, from_us: us, to_us: us })), ...sb.narrationAt(sb.now)].filter((line) => line.from_us <= sb.now).sort((a, b) => a.from_us - b.from_us);
  if (!lines.length) return el('li', { class: 'hint' }, sb.playground.view().suggestion);
  return lines.slice(-MAX_LINES).reverse().map((line) => el('li', { class: line.kind }, el('time', {}, sb.timeRange(line, given().speed < 0.1 ? 2 : 1)), line.text));
};

const draw = () => {
  if (!sb.live) return;
  const view = sb.playground.view();
  furthest = Math.max(furthest, sb.now);
  extend(sought ?? sb.now);
  parts.stage.setAttribute('aria-busy', pending > 0 || sought !== null);
  sb.playground.drawPicture(parts.picture);
  const problem = sb.refused || sb.live.state.error;
  sb.renew(parts.bar, bar());
  sb.renew(parts.key, view.legend.map(([text, tone]) => el('span', { style: { color: sb.color(tone) } }, text)));
  sb.renew(parts.advice, problem ? el('b', { class: 'wrong', role: 'alert' }, problem) : sb.live.acts && 'Click a node or a message to act on it. Draw a line to split the network.');
  sb.renew(parts.state, el('h2', {}, view.title), view.state(), el('p', { class: 'hint' }, view.note), el('div', { class: 'parameters' }, given().parameters.map(parameter)));
  sb.renew(parts.lines, narration());
  sb.renew(parts.controls, controls());
  parts.controls.querySelector('.track input').value = (sought ?? sb.now) / 1000; // also while it has the focus
};

const mount = (element) => {
  element.classList.add('playground');
  element.append(
    part('bar'), part('stage'), part('state', 'section'),
    el('section', { class: 'narration' }, el('h2', {}, 'What happened'), part('lines', 'ul', { tabindex: 0 })), part('controls'),
  );
  parts.stage.append(part('picture', 'svg', { role: 'group', 'aria-label': 'Nodes and messages' }), part('key', 'p'), part('advice', 'p'));
  sb.playground.attachPicture(parts.picture);
};

sb.panel({ id: 'playground', title: 'Playground', still: true, has: () => Boolean(given()), mount, draw });
sb.on('panels', () => {
  if (isOpen() && sb.openPanels().length > 1) sb.openPanels(['playground']);
  document.documentElement.toggleAttribute('data-playground', isOpen());
});
sb.on('play', () => isOpen() && sb.draw());

// Students' pages play by themselves between the teacher's updates, which would be too few to animate.
sb.remember('playing', () => (given() && sb.playing() && !sb.isWaiting() ? String(sb.speed) : ''), (speed) => {
  if (!given() || sb.live?.acts) return;
  if (speed) sb.setSpeed(Number(speed));
  if (Boolean(speed) !== sb.playing()) sb.play(Boolean(speed));
});

for (const [key, label, run] of [['ArrowRight', 'Step', step], ['ArrowLeft', 'Rewind', rewind]]) sb.action({ on: 'run', hidden: true, key, label, run, when: isOpen });
// A slider keeps its arrow keys.
addEventListener('keydown', (event) => isOpen() && event.target.matches?.('[type=range]') && event.key.startsWith('Arrow') && event.stopPropagation(), true);

sb.on('ready', () => {
  if (!given()) return;
  sb.openPanels(['playground']);
  sb.setSpeed(given().speed);
  sb.play(sb.live.acts && !sb.calm());
});
