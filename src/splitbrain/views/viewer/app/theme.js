// Colours: Okabe and Ito's, which colour-blind people tell apart, made to fit each background.

const BRIGHT = {
  paper: '#ffffff', panel: '#f6f7f9', raised: '#ffffff', ink: '#1a1e24', muted: '#59626e', faint: '#d9dde3', line: '#8a939f',
  accent: '#0b62a8', select: '#fff1c9', mark: '#c2410c', ok: '#00734f', fail: '#b8430a', info: '#7a5d00', cut: '#a2307f', crash: '#4a5160', pause: '#7a6a2b',
  red: '#c81e1e', blue: '#0b57d0',
  nodes: ['#0072b2', '#b87400', '#00875f', '#b04b86', '#cc4f00', '#3a8fc4', '#7d7600', '#5c6470'],
  terms: ['#0b5cad', '#0a6b3d', '#a3246c', '#a84300', '#6236b5', '#00697a', '#666100', '#b3151b', '#3f4650', '#6b4423', '#1c2a80', '#6e1a5e'],
};
const DARK = {
  paper: '#12151a', panel: '#191d24', raised: '#20252e', ink: '#e9ecf1', muted: '#a3acb9', faint: '#323945', line: '#77818f',
  accent: '#74b9f2', select: '#4a3d12', mark: '#ff9a5c', ok: '#4fd3a4', fail: '#ff9568', info: '#e8c95a', cut: '#eda0cd', crash: '#9aa4b3', pause: '#d3c27a',
  red: '#ff7b72', blue: '#6cb0ff',
  nodes: ['#5aa9e6', '#eba92e', '#2fc394', '#e296c1', '#ff8647', '#9bd3f5', '#ece067', '#b6bdc8'],
  terms: ['#74b9f2', '#5fd68a', '#f09bcb', '#ffa45c', '#bda2ff', '#4fd6dc', '#e5dc62', '#ff8580', '#c3cad4', '#cfa884', '#9aa5ff', '#e58cf0'],
};
const PALETTES = {
  light: BRIGHT,
  dark: DARK,
  print: { ...BRIGHT, panel: '#ffffff', ink: '#000000', muted: '#3d444d', faint: '#c4c9d0', line: '#555d68' },
  projector: {
    ...BRIGHT, panel: '#ffffff', ink: '#000000', muted: '#343a42', faint: '#bcc3cc', line: '#4a525e', accent: '#00497f', ok: '#005c3f', fail: '#9a2f00', info: '#5c4600',
    nodes: ['#005a8f', '#945a00', '#006b4a', '#8e2f68', '#a83a00', '#1f6f9f', '#5e5800', '#3f4650'],
  },
};

sb.themes = ['auto', ...Object.keys(PALETTES)];
sb.theme = 'auto';
sb.scale = 1; // of texts, 1 to 2

const prefersDark = matchMedia('(prefers-color-scheme: dark)');
const prefersCalm = matchMedia('(prefers-reduced-motion: reduce)');
let printing = false;
let palette = 'light'; // the one in use
let factor = 1; // of pixels
const known = new Map(); // colours by their names: they are asked for at each line that is drawn

sb.termColors = BRIGHT.terms.length;

/** The name of the palette in use. */
sb.palette = () => palette;

const chosen = () => {
  if (printing) return 'print';
  return sb.theme === 'auto' ? (prefersDark.matches ? 'dark' : 'light') : sb.theme;
};

/** Whether things should move by themselves. */
sb.calm = () => prefersCalm.matches;

/** A colour by its name: 'ink', 'cut', 'node/3' (a number or a name), 'owner/n4', 'text/n4' to write in, 'term/3'. */
sb.color = (name) => {
  if (!known.has(name)) known.set(name, colorOf(name));
  return known.get(name);
};
sb.on('load', () => known.clear());

const colorOf = (name) => {
  const colors = PALETTES[palette];
  const [kind, of] = name.split('/');
  if (of === undefined) return colors[kind] ?? colors.ink;
  if (kind === 'term') return colors.terms[of];
  const number = /^\d+$/.test(of) ? Number(of) : sb.index(of);
  const found = number < 0 ? colors.muted : colors[sb.proposerColor(number)] ?? colors.nodes[number % colors.nodes.length];
  return kind === 'text' ? mixed(found, colors.ink, 0.36) : found;
};

/** Between two colours: a node's own is too pale for small letters. */
const mixed = (one, other, part) => {
  const channel = (color, at) => parseInt(color.slice(at, at + 2), 16);
  const mix = (at) => Math.round(channel(one, at) * (1 - part) + channel(other, at) * part);
  return `#${[1, 3, 5].map((at) => mix(at).toString(16).padStart(2, '0')).join('')}`;
};

/** The same colour, let through to a part (0 to 1). */
sb.faded = (name, part) => {
  const color = sb.color(name);
  return `${color}${Math.round(part * 255).toString(16).padStart(2, '0')}`;
};

/** Pixels that grow with the texts: for canvas. */
sb.px = (size) => size * factor;
sb.font = (size, weight = 400) => `${weight} ${sb.px(size)}px system-ui, "Segoe UI", Roboto, sans-serif`;

sb.setTheme = (name, scale = sb.scale) => {
  sb.theme = sb.themes.includes(name) ? name : 'auto';
  sb.scale = Math.max(0.75, Math.min(2, Math.round(scale * 100) / 100));
  paint();
};

/** How large a lesson is, so that the last row can read it: 24 pixels at least at 1920 by 1080. */
const hall = () => (printing ? 1 : Math.max(SMALLEST, Math.min(innerWidth / 960, innerHeight / 540)));

const SMALLEST = 7 / 6; // 14 pixels at least

/** How large the panels are that stand in for the picture: as large as its text. */
const projected = () => (printing ? 1 : Math.max(1, Math.min(innerWidth / 1200, innerHeight / 675)));

const paint = () => {
  const root = document.documentElement;
  palette = chosen();
  factor = sb.scale * (sb.isLesson() ? hall() : root.hasAttribute('data-projected') ? projected() : palette === 'projector' ? 1.2 : 1);
  known.clear();
  const colors = PALETTES[palette];
  for (const [name, value] of Object.entries(colors)) {
    if (typeof value === 'string') root.style.setProperty(`--${name}`, value);
  }
  root.dataset.theme = sb.palette();
  root.style.setProperty('color-scheme', sb.palette() === 'dark' ? 'dark' : 'light');
  root.style.setProperty('font-size', `${sb.px(14)}px`);
  sb.fire('theme');
};

prefersDark.addEventListener('change', paint);
addEventListener('resize', () => sb.run && (sb.isLesson() || sb.playground.isShown()) && paint());
addEventListener('beforeprint', () => {
  printing = true;
  paint();
  sb.drawNow();
});
addEventListener('afterprint', () => {
  printing = false;
  paint();
});
