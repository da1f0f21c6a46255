// The playground's picture: its layers of links, partitions, nodes and messages.

const { el, playground } = sb;
const { nodes } = playground;
const { radius, position, between, hop } = playground.network;

// -- messages -----------------------------------------------------------------------------------

const messages = (all) => {
  const canDrop = ({ end, part }) => part < 1 && (end?.t ?? Infinity) > playground.nextTick();
  return all.map((message) => {
    const { key, from, to, value, lost } = message;
    const way = hop(message);
    const skip = all.filter((one) => one.from === from && one.to === to && one.value.$ === value.$ && canDrop(one)).indexOf(message);
    const drop = skip >= 0 && { message: { from, to }, type: value.$, in_flight: true, skip, does: 'drop' };
    return { key, from, to, value, at: between(way.from, way.to, way.part, 0.22 * radius()), ends: [way.from, way.to], towards: position(way.to), lost, drop };
  });
};

// -- links and partitions -----------------------------------------------------------------------

const suspicions = () => (playground.view().suspicions?.() ?? []).map(([from, to]) => {
  const arrowhead = [between(from, to, 0.88, -17), between(from, to, 1, -9), between(from, to, 0.88, -1)];
  return el('g', { class: 'suspects' }, el('path', { d: `M${between(from, to, 0, -9)}L${between(from, to, 0.9, -9)}` }), el('polygon', { points: arrowhead.join(' ') }));
});

const partitionLabel = ({ index, at }) => {
  if (!sb.live) return { text: 'partition', at, tone: 'cut', attributes: { data: { key: `partition ${index}` } } };
  const attributes = playground.marks.pressable(`heal ${index}`, 'Heal', () => playground.act({ heal: index }), sb.mayAct());
  return { text: '✕ Heal', at, tone: 'cut', attributes };
};

playground.drawPicture = (svg) => {
  const { viewBox, links, clientBoxes } = playground.network;
  const [partitions, inFlight] = [playground.network.partitions(), playground.inFlight()];
  svg.setAttribute('viewBox', viewBox());
  const marks = playground.marks.draw(partitions.map(partitionLabel), messages(inFlight));
  const layers = [links(inFlight), suspicions(), partitions.map(({ shapes }) => shapes), clientBoxes(), ...marks];
  sb.renew(svg, layers.map((layer) => el('g', {}, layer)));
};

playground.attachPicture = (svg) => {
  const onScreen = (name) => {
    const { x, y } = new DOMPoint(...position(name)).matrixTransform(svg.getScreenCTM());
    return [name, [x, y]];
  };
  sb.drawCut(svg, () => nodes().map(onScreen), (names) => playground.act({ partition: [names] }));
};
