// The diagram under a pointer and under keys: find, select, drag, zoom; and the cursor in front.

const d = sb.diagram;
const NEAR = 9; // pixels
let hover = -1;
let drag = null;
const tip = sb.el('div', { class: 'tip', hidden: true });

d.drawFront = () => {
  const { pen } = d;
  const x = Math.round(d.causal && sb.cursor >= d.from ? d.x(sb.cursor) : d.at(sb.now)) + 0.5;
  if (x >= d.left && x <= d.width) {
    pen.strokeStyle = sb.color('accent');
    pen.lineWidth = 1.5;
    pen.beginPath();
    pen.moveTo(x, sb.px(18));
    pen.lineTo(x, d.height);
    pen.stroke();
  }
  for (const [i, size] of [[sb.selection?.event ?? -1, 7], [hover, 6]]) ring(i, size);
  if (drag?.band) {
    pen.fillStyle = sb.faded('accent', 0.15);
    pen.fillRect(Math.min(drag.x, drag.now), d.top, Math.abs(drag.now - drag.x), d.height);
  }
};

const ring = (i, size) => {
  if (i < 0 || sb.node[i] < 0 || i < d.from || i >= d.until) return;
  d.pen.strokeStyle = sb.color('accent');
  d.pen.lineWidth = 2.2;
  d.pen.beginPath();
  d.pen.arc(d.x(i), d.y(sb.node[i]), sb.px(size), 0, 7);
  d.pen.stroke();
};

/**
 * The event at a place: the nearest on the lane there, else that with which the bar there began, else
 * the end of the nearest arrow. Where events are too close to be drawn, bars come first.
 */
d.find = (x, y) => {
  const node = d.nodeAt(y);
  const bar = d.barAt(x, y);
  if (bar >= 0 && (node < 0 || !d.drawsEvents())) return bar;
  if (node >= 0 && Math.abs(y - d.y(node)) < Math.max(NEAR, d.lane / 5)) {
    const found = nearest(node, x);
    if (found >= 0) return found;
  }
  if (bar >= 0) return bar;
  let best = [NEAR * 0.7, -1];
  for (const [i, from, to] of d.drawn) {
    const away = distance(x, y, from, to);
    if (away < best[0]) best = [away, i];
  }
  return best[1];
};

const nearest = (node, x) => {
  const lane = sb.lane(node);
  const us = d.us(x);
  const at = d.causal ? sb.lastAtMost(lane, d.eventAt(x)) : sb.lastAtMost(lane, sb.lastAtMost(sb.t, us));
  let best = [NEAR, -1];
  for (let place = Math.max(0, at - 3); place <= at + 4 && place < lane.length; place += 1) {
    const away = Math.abs(d.x(lane[place]) - x);
    if (sb.shown(lane[place]) && away < best[0]) best = [away, lane[place]];
  }
  return best[1];
};

const distance = (x, y, [x1, y1], [x2, y2]) => {
  const [dx, dy] = [x2 - x1, y2 - y1];
  const part = Math.max(0, Math.min(1, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)));
  return Math.hypot(x - x1 - part * dx, y - y1 - part * dy);
};

// -- the pointer --------------------------------------------------------------------------------

d.listen = (canvas) => {
  canvas.after(tip);
  canvas.addEventListener('pointerdown', begin);
  canvas.addEventListener('pointermove', move);
  canvas.addEventListener('pointerup', end);
  canvas.addEventListener('pointerleave', () => point(-1));
  canvas.addEventListener('wheel', wheel, { passive: false });
  canvas.addEventListener('contextmenu', (event) => {
    const found = d.find(event.offsetX, event.offsetY);
    if (found < 0) return;
    event.preventDefault();
    sb.select({ event: found });
    sb.menu(sb.src[found] >= 0 ? 'message' : 'event', found, event.clientX, event.clientY);
  });
};

const begin = (event) => {
  if (event.button !== 0) return;
  drag = { x: event.offsetX, now: event.offsetX, span: { ...sb.span }, moved: false, band: event.shiftKey };
  event.target.setPointerCapture(event.pointerId);
};

const move = (event) => {
  if (!drag) {
    point(d.find(event.offsetX, event.offsetY), event);
    return;
  }
  drag.now = event.offsetX;
  drag.moved ||= Math.abs(drag.now - drag.x) > 3;
  if (drag.band) sb.draw();
  else if (drag.moved) {
    const by = ((drag.x - drag.now) / sb.room()) * (drag.span.until_us - drag.span.from_us);
    sb.setSpan(drag.span.from_us + by, drag.span.until_us + by);
  }
};

const end = (event) => {
  const { moved, band, x } = drag ?? {};
  drag = null;
  if (band && moved) {
    const [from, until] = [d.us(x), d.us(event.offsetX)].sort((a, b) => a - b);
    sb.setSpan(from, until);
  } else if (!moved) press(event);
};

const press = (event) => {
  const found = d.find(event.offsetX, event.offsetY);
  if (found >= 0) sb.visit(found);
  else if (event.offsetX > d.left) {
    sb.goTime(d.us(event.offsetX));
    sb.select(null);
  }
};

const point = (found, event) => {
  if (found !== hover) {
    hover = found;
    sb.draw();
  }
  tip.hidden = found < 0;
  if (found < 0) return;
  tip.textContent = `#${sb.event(found).id}${d.orderOf(found)}  ${sb.line(found)}`;
  const left = Math.max(4, Math.min(event.offsetX + 14, d.width - Math.min(tip.offsetWidth, d.width) - 8));
  const below = event.offsetY + 18 + tip.offsetHeight < d.height;
  tip.style.setProperty('left', `${left}px`);
  tip.style.setProperty('top', `${below ? event.offsetY + 18 : event.offsetY - tip.offsetHeight - 12}px`);
};

const wheel = (event) => {
  const lanes = event.currentTarget.parentElement;
  const scrolls = lanes.scrollHeight > lanes.clientHeight + 2;
  const across = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
  if (!across && scrolls && !event.ctrlKey && !event.metaKey) return; // the lanes scroll
  event.preventDefault();
  if (across) sb.pan((event.deltaX || event.deltaY) / sb.room());
  else d.zoomAt(Math.exp(Math.max(-60, Math.min(60, event.deltaY)) / 150), event.offsetX);
};
