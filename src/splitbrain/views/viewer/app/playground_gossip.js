// The view of rumor spreading, from the observation Learned.

const { nodes } = sb.playground;
const { nextTimer, sendingTimers, isQuietRunOf, tone, chart, accepts } = sb.viewParts;
const MAX_NAMES = 7; // characters of rumor names that fit in a node

const rumors = () => (sb.run.series.coverage?.rumors ?? []).map((one, at) => ({ ...one, tone: tone(at + 1), count: sb.lastAtMost(one.t, sb.now) + 1 })).filter(({ count }) => count);
const rumorName = (number) => String.fromCharCode(65 + (number % 26)) + (Math.floor(number / 26) || '');

const node = (name) => {
  const known = rumors().filter((one) => one.nodes.slice(0, one.count).includes(name));
  const names = known.map(({ rumor }) => rumor).join(' ');
  const text = known.length === 1 ? `has ${sb.short(names, MAX_NAMES)}` : names.length > MAX_NAMES ? `has ${known.length}` : names;
  return { lines: [text], tone: known.at(-1)?.tone };
};

/** A message carries the rumors in its field `rumors`, or else those that any field contains. */
const message = (value) => {
  const parts = sb.nested({ carried: value?.rumors ?? value }, () => true).flatMap((part) => Object.entries(part).flat());
  const latest = rumors().findLast(({ rumor }) => parts.includes(rumor));
  return { tone: latest?.tone ?? 'muted', hollow: !latest };
};

const curves = (from) => rumors().slice(-3).map(({ rumor, tone: color, t, count }) => {
  const steps = [...t.slice(0, count).flatMap((us, at) => [[us, at], [us, at + 1]]), [sb.now, count]];
  return [rumor, color, steps.slice(Math.max(0, steps.findLastIndex(([us]) => us < from)))];
});

sb.views.gossip = () => (sb.run.series.coverage || isQuietRunOf('delivered-to-all') ? {
  title: 'How many nodes have the rumor',
  note: 'Push: a node tells random partners. Pull: it asks them.',
  suggestion: 'Click a node and start a rumor.',
  messageKey: [['● carries a rumor', tone(1)], ['○ carries none', 'muted']],
  timerKey: 'next round',
  timer: (name) => nextTimer(name, sendingTimers()),
  node,
  actions: (name) => [accepts('Publish') && ['Start a rumor', { invoke: 'Publish', node: name, with: { rumor: rumorName(rumors().length) } }]],
  message,
  state: () => chart({ maxSpan: 40e6, ticks: [0, Math.round(nodes().length / 2), nodes().length], curves }),
} : undefined);
