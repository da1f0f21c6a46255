// Finds what overlaps or is cut off in the picture, from the browser's own geometry.
// A shape is a box grown by a radius, in pixels: that describes a text, a circle, a pill and a point of a line.

const { splitbrain } = window;
const LEADING = 0.14; // the part of a text's box, above and below, that has no ink
const SLACK = 0.5; // pixels, for rounding
const LINE_STEP = 6;
const MAX_LABEL_GAP = 1.5; // between a partition and its label, in heights of the label

const all = (selector, root = document) => [...root.querySelectorAll(selector)];
const gap = (a, b) => {
  const [dx, dy] = [Math.max(a.left - b.right, b.left - a.right), Math.max(a.top - b.bottom, b.top - a.bottom)];
  return (dx > 0 && dy > 0 ? Math.hypot(dx, dy) : Math.max(dx, dy)) - a.radius - b.radius;
};
const contains = (outer, { left, right, top, bottom }) => Math.min(left - outer.left, outer.right - right, top - outer.top, outer.bottom - bottom) > -SLACK;

const rounded = (element, maxRadius = Infinity) => {
  const { left, right, top, bottom, height } = element.getBoundingClientRect();
  const radius = Math.min(height / 2, (right - left) / 2, maxRadius);
  return { left: left + radius, right: right - radius, top: top + radius, bottom: bottom - radius, radius };
};

const dots = (element, points, radius) => {
  const matrix = element.getScreenCTM();
  return points.map((point) => new DOMPoint(point.x, point.y).matrixTransform(matrix)).map(({ x, y }) => ({ left: x, right: x, top: y, bottom: y, radius }));
};

const sampled = new Map(); // by a path's data, because sampling is slow
const along = (path) => {
  const data = path.getAttribute('d');
  if (!sampled.has(data)) sampled.set(data, Array.from({ length: path.getTotalLength() / LINE_STEP + 1 }, (_, at) => path.getPointAtLength(at * LINE_STEP)));
  return dots(path, sampled.get(data), 1);
};
const corners = (polygon) => dots(polygon, [...polygon.points], 0);

/** Returns the visible texts as {text, element, owner, shapes}, with a shape for each line. */
const texts = () => {
  const [walker, range, found] = [document.createTreeWalker(document.querySelector('.playground'), NodeFilter.SHOW_TEXT), document.createRange(), []];
  const list = document.querySelector('.lines').getBoundingClientRect();
  while (walker.nextNode()) {
    const { data, parentElement: element } = walker.currentNode;
    range.selectNode(walker.currentNode);
    const lines = [...range.getClientRects()].map(({ left, right, top, bottom, height }) => ({ left, right, top: top + LEADING * height, bottom: bottom - LEADING * height, radius: 0 }));
    const isScrolledAway = (line) => element.closest('.lines') && (line.top < list.top || line.bottom > list.bottom);
    const shapes = lines.filter((line) => line.right > line.left && !isScrolledAway(line));
    if (data.trim() && shapes.length) found.push({ text: data, element, owner: element.closest('.node, .packet, .pill, .client'), shapes });
  }
  return found;
};

const marks = (selector, shapesOf) => all(`.picture ${selector}`).map((owner) => ({ text: owner.ariaLabel ?? (owner.textContent || owner.closest('[class]').classList[0]), owner, shapes: shapesOf(owner) }));
const linkOf = ({ text }) => /from (\S+) to ([^\s:]+)/.exec(text).slice(1);
const hasAnswer = ({ owner }) => Boolean(owner.querySelector('.answer'));

const overlaps = (written) => {
  const nodes = marks('.node', (node) => [rounded(node.querySelector('.body'))]);
  const pills = marks('.pill', (pill) => [rounded(pill.firstChild, pill.firstChild.rx.baseVal.value * pill.getScreenCTM().a)]);
  const markers = marks('.packet', (packet) => [rounded(packet.querySelector('.body')), ...corners(packet.querySelector('polygon'))]);
  const arrows = marks(':is(.suspects > *, .barrier)', along);
  const floats = ({ element }) => splitbrain.narrow.matches && Boolean(element.closest('.controls')); // the page scrolls under them
  const drawn = written.filter(({ element }) => element.closest('.picture'));
  const labels = drawn.filter(({ element }) => element.matches('.name'));
  const clashes = (kind, ones, others, isAllowed = () => false) => ones.flatMap((one, at) => others.slice(ones === others ? at + 1 : 0)
    .filter((other) => one.shapes.some((a) => other.shapes.some((b) => gap(a, b) < -SLACK)) && !isAllowed(one, other))
    .map((other) => `${kind}: "${one.text}" and "${other.text}"`));
  return [
    clashes('two texts', written, written, (a, b) => floats(a) !== floats(b)),
    clashes('a text and a mark', drawn, [...nodes, ...pills, ...markers], (a, b) => a.owner === b.owner),
    clashes('two badges', pills, pills),
    clashes('a badge and a mark', pills, [...nodes, ...markers, ...arrows]),
    clashes('a label and a line', labels, [...arrows, ...marks(':is(.partition, .stem)', along)]),
    clashes('a message and a node', markers, nodes, (message, node) => linkOf(message).includes(node.owner.dataset.key)),
    // Links cross, so small markers on different links pass over each other for a moment.
    clashes('two messages', markers, markers, (a, b) => !hasAnswer(a) && !hasAnswer(b) && String(linkOf(a)) !== String(linkOf(b))),
  ].flat();
};

const cutOff = (written) => written.flatMap(({ text, element, shapes }) => {
  const frame = element.closest('.pill')?.querySelector('rect') ?? element.closest('.cell, svg, section, .bar, .controls, .stage');
  const page = { left: 0, right: innerWidth, top: -scrollY, bottom: splitbrain.narrow.matches ? Infinity : innerHeight };
  const isClipped = element.matches('.cell > *') && !shapes.every(({ left, right }) => right - left < element.getBoundingClientRect().width + SLACK);
  if (isClipped || /.…/.test(text)) return `ellipsized: "${text}"`;
  return [frame.getBoundingClientRect(), page].every((outer) => shapes.every((shape) => contains(outer, shape))) ? [] : `outside its frame: "${text}"`;
});

const strayLabels = () => all('.pill[data-key^=heal]').flatMap((pill) => {
  const [shape, reach] = [rounded(pill), MAX_LABEL_GAP * pill.getBoundingClientRect().height];
  return all('.picture :is(.partition, .barrier)').flatMap(along).some((dot) => gap(shape, dot) < reach) ? [] : `far from its partition: "${pill.textContent}"`;
});

/** Terms share colours, so a log entry must show its term's number. */
const unnumbered = (written) => all('.cell[title^="entry "]').flatMap((cell) => {
  const [, term] = /term (\d+)/.exec(cell.title);
  const isShown = written.some(({ text, element }) => [term, `term ${term}`].includes(text) && cell.contains(element) && !element.closest('.old'));
  return isShown ? [] : `no term: "${cell.title}"`;
});

/** Draws the picture at a time, and returns its defects and how much it says about its messages. */
window.inspectPicture = (us) => {
  splitbrain.goTime(us);
  splitbrain.drawNow();
  const written = texts();
  const replies = all('.packet').filter((packet) => /: (yes|no)$/.test(packet.ariaLabel) && linkOf({ text: packet.ariaLabel }).every((name) => splitbrain.playground.nodes().includes(name)));
  return {
    defects: [...overlaps(written), ...cutOff(written), ...strayLabels(), ...unnumbered(written)],
    replies: replies.length, answers: replies.filter((owner) => hasAnswer({ owner })).length,
    unmarked: replies.filter((packet) => !packet.querySelector('.answer, .sign')).length,
    messages: all('.packet:not(.routine)').length, labels: all('.packet .name').length,
  };
};
