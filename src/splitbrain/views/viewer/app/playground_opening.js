// When the picture is shown. A run that it cannot draw gets the Topology and Node panels, enlarged.

const { playground } = sb;
const root = document.documentElement;
let tools = null; // the panels that the picture has replaced

playground.isShown = () => root.hasAttribute('data-playground') || root.hasAttribute('data-projected');

const project = (on) => {
  if (on === root.hasAttribute('data-projected')) return;
  root.toggleAttribute('data-projected', on);
  sb.setTheme(sb.theme); // the text has another size
};

/** Shows the current moment in the picture, or in the panels that stand in for it. */
playground.open = () => {
  if (!playground.isShown()) tools = sb.openPanels();
  if (playground.fits()) {
    sb.openPanels(['playground']);
    return;
  }
  sb.keepsTabs = true;
  sb.openPanels(['topology', 'node', sb.live?.acts ? 'live' : 'about']);
  project(true);
};

/** Brings back the panels that the picture has replaced. */
playground.close = () => {
  if (!playground.isShown()) return;
  project(false);
  sb.openPanels(tools ?? ['diagram', 'events', 'about', 'node']);
};

sb.on('panels', () => {
  if (playground.isOpen() && sb.openPanels().length > 1) sb.openPanels(['playground']);
  if (root.hasAttribute('data-playground') && !playground.isOpen()) sb.play(false);
  root.toggleAttribute('data-playground', playground.isOpen());
  if (!sb.openPanels().includes('topology')) project(false);
});
sb.remember('large', () => (root.hasAttribute('data-projected') ? '1' : ''), (text) => project(text === '1'));

/** Whether the page has no subject of its own: a failure, a lesson, a comparison, or a place in the run. */
const isFirstScreen = () => {
  const { guide, compare, at, decided, picture, whole, live, result } = sb.run;
  const hasFailed = !live && result?.verdict === 'violated';
  if (playground.preset()) return !sb.linksToView();
  const hasStart = whole || (playground.isDots() && sb.run.first === 0); // many nodes fill a page with events, long after the rumor has spread
  return sb.recorded() && hasStart && picture !== false && !(guide || compare || at || decided || hasFailed || sb.linksToView());
};

let speed = null; // the default speed, once the picture has been shown

/** A served run may have had no messages yet when it opened, so a default speed is revised. */
const useDefaultSpeed = () => {
  if (!playground.isShown() || speed === playground.speed() || (speed !== null && sb.speed !== speed)) return;
  speed = playground.speed();
  sb.setSpeed(speed);
};
for (const name of ['panels', 'theme', 'load']) sb.on(name, () => sb.run && useDefaultSpeed());

/** Opens the picture as the first screen, and plays it from the start. */
playground.start = () => {
  playground.open();
  if (!playground.fits()) return;
  sb.select(null);
  sb.goTime(0);
  sb.play((sb.live?.acts ?? true) && !sb.calm());
};

sb.on('ready', () => isFirstScreen() && playground.start());
