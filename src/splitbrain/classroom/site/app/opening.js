// The first screen's Raft cluster. It plays a run that opening.py recorded, so it needs no Python.
// A click on it opens the playground.

const { from, until, nodes, messages } = sb.given.opening;
const names = Object.keys(nodes);
const US_PER_MS = 45;
const RADIUS = 40;
const TIMEOUT_US = 300_000;

let now = from;
let paused = sb.calm();

const position = (name) => {
  const angle = (2 * Math.PI * names.indexOf(name)) / names.length;
  return [200 * Math.sin(angle), -165 * Math.cos(angle)];
};

const statesAt = (us) => names.map((name) => {
  const [, role, term, deadline] = nodes[name].findLast(([at]) => at <= us);
  return { name, role, term, deadline };
});

const server = ({ name, role, term, deadline }) => sb.el(
  'g', { class: `server ${role}`, transform: `translate(${position(name)})` },
  sb.el('circle', { class: 'timeout', r: RADIUS + 6, pathLength: 1, transform: 'rotate(-90)', 'stroke-dasharray': `${Math.max(0, deadline - now) / TIMEOUT_US} 1` }),
  sb.el('circle', { class: 'body', r: RADIUS }),
  sb.el('text', { class: 'label', y: -12 }, name), sb.el('text', { y: 6 }, role), sb.el('text', { y: 22 }, `term ${term}`),
);

const message = ([sent, arrival, src, to, type]) => {
  const [[x, y], [toX, toY]] = [position(src), position(to)];
  const margin = RADIUS / Math.hypot(toX - x, toY - y);
  const part = margin + ((1 - 2 * margin) * (now - sent)) / (arrival - sent);
  const kind = `${type.includes('Vote') ? 'vote' : 'heartbeat'} ${type.includes('Reply') ? 'reply' : ''}`;
  return sb.el('circle', { class: `packet ${kind}`, r: 7, cx: x + part * (toX - x), cy: y + part * (toY - y) });
};

const [packets, servers] = [sb.el('g'), sb.el('g')];
const links = names.flatMap((src, at) => names.slice(at + 1).map((to) => `M${position(src)}L${position(to)}`)).join('');
const pause = sb.button(paused ? 'Play' : 'Pause', () => {
  paused = !paused;
  pause.textContent = paused ? 'Play' : 'Pause';
}, { class: 'jump' });
const figure = sb.el(
  'figure', { id: 'cluster' },
  sb.el('a', { href: '#play=raft' }, sb.el('svg', { viewBox: '-245 -218 490 406', role: 'img', 'aria-label': 'Five Raft servers exchange messages' }, sb.el('path', { d: links }), packets, servers)),
  sb.el('figcaption', {}, sb.el('span', { class: 'heartbeat' }, '● heartbeat'), sb.el('span', { class: 'vote' }, '● vote request'), sb.el('span', {}, '○ reply'), sb.el('span', {}, '◠ election timeout'), pause),
);

const draw = () => {
  sb.renew(packets, messages.filter(([sent, arrival]) => sent <= now && now < arrival).map(message));
  sb.renew(servers, statesAt(now).map(server));
};

let frame = 0;

/** The animation's elements; `play(on)` runs it while the first screen is shown. */
sb.opening = {
  figure,
  play: (on) => {
    let last = null;
    const tick = (ms) => {
      if (!paused) {
        now = now < until ? now + Math.min(250, ms - (last ?? ms)) * US_PER_MS : from;
        draw();
      }
      last = ms;
      frame = requestAnimationFrame(tick);
    };
    cancelAnimationFrame(frame);
    if (on) frame = requestAnimationFrame(tick);
  },
};
draw();
