// Removing a rule of the protocol: a menu of rules, and what to watch for in the run that needs one.

const { el, playground } = sb;

const offered = () => sb.extra?.live?.offers.rules ?? [];

/** Returns the rule whose own run is shown, if any. Its sentences are true only with its parameters. */
playground.scriptedRule = () => offered().find(({ changes }) => changes.name === playground.setting('name'));

/** Changes the run, and plays it from the start. */
const replay = async (command) => {
  playground.seek(0);
  await playground.change(() => command);
  if (sb.refused) return;
  playground.toStart();
  sb.setSpeed(playground.speed());
  sb.play(true);
};

const openMenu = (event) => {
  const { left, bottom } = event.currentTarget.getBoundingClientRect();
  sb.menu('rule', null, left, bottom, offered().map(({ label }) => ({ label, run: () => replay({ do: 'start', label }) })));
};

playground.rules = () => {
  if (!offered().length) return null;
  // A rule is also removed by `serve --mistake`, but then the run is not the one that its words describe.
  const mistake = playground.setting('mistake');
  const scripted = playground.scriptedRule();
  const rule = scripted ?? offered().find((one) => one.mistake === mistake);
  const look = mistake ? 'removed' : 'restored';
  const buttons = sb.mayAct() && [
    rule && mistake && el('button', { type: 'button', onclick: () => replay({ do: 'restore' }), data: { key: 'restore' } }, 'Restore the rule'),
    el('button', { type: 'button', 'aria-haspopup': 'menu', onclick: openMenu, data: { key: 'remove' } }, 'Remove a rule'),
  ];
  if (!rule && !buttons) return null;
  return el(
    'div', { class: rule ? `rules ${look}` : 'rules', data: { key: 'rules' } },
    rule && el('b', { role: 'status' }, `Rule ${look}: ${rule.label}`),
    scripted && el('p', {}, scripted[look]),
    buttons,
  );
};

// A rule's run may have other nodes than the page was served with.
sb.on('load', () => {
  if (!offered().length) return;
  const clients = sb.run.nodes.filter((name) => !playground.nodes().includes(name));
  Object.assign(sb.extra.live.offers, { nodes: sb.run.header.nodes, clients });
});
