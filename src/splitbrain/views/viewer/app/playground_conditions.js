// Sliders for the network's conditions. Moving one is an action: it changes all links from the time shown, and leaves the past alone.

const { playground } = sb;
const KEYS = ['jitter', 'loss']; // those of user_actions.py

const written = ({ index }) => {
  const fault = playground.setting('faults')?.[index];
  return fault?.link === 'all' ? fault : {};
};

/** Returns the conditions that one of the run's faults sets, such as "jitter 2s", or ''. */
playground.conditionText = (fault) => KEYS.filter((key) => written(fault)[key]).map((key) => `${key} ${written(fault)[key]}`).join(', ');

/** Returns the arguments of each condition's slider: its label, values, current value, words and action. */
playground.conditions = () => playground.preset().conditions.map(({ label, path: key, values, words }) => {
  const current = sb.lasting().map((fault) => written(fault)[key]).findLast(Boolean) ?? values[0];
  return [label, values, current, words[values.indexOf(current)] ?? String(current), (value) => playground.act({ network: key, to: value })];
});
