// How the page looks and what its address remembers: theme, size of texts, link, presenting.

const page = (label, key, run, more = {}) => sb.action({ on: 'run', group: 'page', label, key, run, hidden: true, ...more });

const nextTheme = () => {
  sb.setTheme(sb.themes[(sb.themes.indexOf(sb.theme) + 1) % sb.themes.length]);
  sb.say(`theme: ${sb.theme}`);
};
page('Theme: system, light, dark, print, projector', 't', nextTheme, { icon: 'theme', hidden: false });
page('Larger text', ['+', '='], () => sb.setTheme(sb.theme, sb.scale + 0.125), { icon: 'larger', hidden: false });
page('Smaller text', '-', () => sb.setTheme(sb.theme, sb.scale - 0.125));
page('Full screen', 'f', () => (document.fullscreenElement ? document.exitFullscreen() : document.documentElement.requestFullscreen?.())?.catch?.(() => {}));
page('Hide or show the header and toolbars', 'h', () => document.documentElement.toggleAttribute('data-bare'), { when: () => !sb.run?.guide });
page('Blank the screen, or show it again', '.', () => document.documentElement.toggleAttribute('data-blank'));

// -- the address --------------------------------------------------------------------------------

const pieces = new Map();

/** Lets the address remember something: `get()` gives its text ('' for nothing), `set(text)` takes it. */
sb.remember = (name, get, set) => pieces.set(name, { get, set });

const atText = () => (sb.cursor >= 0 && sb.t[sb.cursor] === sb.now ? String(sb.event(sb.cursor).id) : `${Math.round(sb.now)}us`);
const setAt = (text) => {
  const us = sb.readTime(text);
  if (us !== null) sb.goTime(us);
  else if (/^\d+$/.test(text)) sb.visit(Number(text) - sb.run.first);
};
const setSpan = (text) => {
  const [from, until] = text.split('..').map(Number);
  if (until > from) sb.setSpan(from, until);
};

const selected = () => {
  const [chosen] = Object.entries(sb.selection ?? {});
  return chosen && !(chosen[0] === 'event' && chosen[1] === sb.cursor) ? chosen.join(':') : '';
};
const select = (text) => {
  const [kind, ...rest] = text.split(':');
  const name = rest.join(':');
  const known = kind === 'node' ? sb.index(name) >= 0 : Number(name) < (kind === 'operation' ? sb.run.history.length : sb.run.count);
  sb.select(['node', 'event', 'message', 'operation'].includes(kind) && known ? { [kind]: kind === 'node' ? name : Number(name) } : null);
};

sb.remember('theme', () => (sb.theme === 'auto' ? '' : sb.theme), (text) => sb.setTheme(text));
sb.remember('text', () => (sb.scale === 1 ? '' : String(sb.scale)), (text) => sb.setTheme(sb.theme, Number(text) || 1));
sb.remember('panels', () => sb.openPanels().join(','), (text) => sb.openPanels(text.split(',')));
sb.remember('filter', () => sb.filter, (text) => sb.setFilter(text));
sb.remember('at', atText, setAt);
sb.remember('select', selected, select);
sb.remember('span', () => `${Math.round(sb.span.from_us)}..${Math.round(sb.span.until_us)}`, setSpan);
sb.remember('compress', () => (sb.diagram.compress ? '1' : '0'), (text) => sb.diagram.turn('compress', text === '1'));
for (const name of ['causal', 'cone', 'order']) sb.remember(name, () => (sb.diagram[name] ? '1' : ''), (text) => sb.diagram.turn(name, text === '1'));

/** What the address remembers of the page as it stands, as a text; `without` some pieces. */
sb.view = (without = []) => {
  const parts = new URLSearchParams();
  for (const [name, { get }] of pieces) if (!without.includes(name) && get()) parts.set(name, get());
  return String(parts);
};

/** Takes the pieces that are there. */
sb.see = (parts) => {
  for (const [name, { set }] of pieces) if (parts.has(name)) set(parts.get(name));
};

/** The address of the page as it stands. */
sb.link = () => `${location.href.split('#')[0]}#${sb.view()}`;

/** What the address says, behind "#" or "?". */
sb.address = () => new URLSearchParams(`${location.hash.slice(1)}&${location.search.slice(1)}`);

/** Whether the address says what to show, and not only how. */
sb.linksToView = () => [...sb.address().keys()].some((name) => pieces.has(name) && name !== 'theme' && name !== 'text');

/** Whether a view was saved by release 0.4 or earlier, whose time axis was always to scale. */
sb.isOldView = (parts) => parts.has('span') && !parts.has('compress');

/** Takes from the address what it remembers; whether it names a moment. */
sb.readLink = () => {
  const parts = sb.address();
  if (sb.isOldView(parts)) sb.diagram.turn('compress', false);
  sb.see(parts);
  return parts.has('at') || sb.isExplaining();
};

const share = async () => {
  const link = sb.link();
  history.replaceState(null, '', link);
  try {
    await navigator.clipboard.writeText(link);
    sb.say('link copied');
  } catch {
    sb.say('the link is in the address bar');
  }
};
// A page inside another one, a notebook or the lab, has no address of its own.
page('Copy a link to this view', 's', share, { icon: 'link', hidden: false, when: () => window === window.parent });
addEventListener('hashchange', () => sb.run && sb.readLink());

const save = async () => {
  const link = sb.el('a', { href: URL.createObjectURL(await sb.traceFile()), download: 'trace.jsonl.gz' });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
};
page('Download the trace for replay', 'w', save, { icon: 'save', hidden: false, when: () => sb.run?.whole });
