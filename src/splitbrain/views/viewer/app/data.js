// The run: unpacked into columns of numbers; the text of an event is parsed when it is wanted.

const TYPES = { f8: Float64Array, i4: Int32Array };
const decoder = new TextDecoder();

/** Replaces the run by packed data (`to_json()` of `PageData` or `PageVersion`); the time of the cursor is kept. */
sb.load = async (data) => sb.show(await sb.read(data));

/** Shows a run that has been read. */
sb.show = ({ run, columns, raw, parse, event, packed }) => {
  Object.assign(sb, columns, { raw, parse, event, packed, kinds: run.kinds, types: run.types });
  sb.run = { guide: null, live: null, ...run, ...sb.extra };
  sb.fire('load');
};

/** Packed data made readable: {run, columns: {t, node, …}, event(i), packed}. */
sb.read = async (data) => {
  const { checksum, patch } = data;
  const part = async (name) => (patch ? patched(sb.packed.bytes[name], patch[name], await unpacked(data[name])) : unpacked(data[name]));
  const [index, trace] = await Promise.all([part('index'), part('trace')]);
  const end = index.indexOf(10);
  const run = JSON.parse(decoder.decode(index.subarray(0, end)));
  const start = lineStarts(trace, run.count);
  run.unchanged = patch ? countUnchanged(run, start, patch.trace) : 0;
  const packed = checksum ? { checksum, bytes: { index, trace } } : data; // a live run's next version is a patch to these bytes
  return { run, columns: columnsOf(run, index, end + 1), ...reader(trace, start), packed };
};

/** Joins ranges of the known bytes, and of the added ones where the offset is -1. */
const patched = (known, ranges, added) => {
  const bytes = new Uint8Array(ranges.reduce((sum, [, size]) => sum + size, 0));
  let [at, used] = [0, 0];
  for (const [offset, size] of ranges) {
    bytes.set(offset < 0 ? added.subarray(used, (used += size)) : known.subarray(offset, offset + size), at);
    at += size;
  }
  return bytes;
};

/** Counts the first events that a patch keeps, in a run whose nodes begin as those of the shown one. */
const countUnchanged = (run, start, ranges) => {
  const origin = ({ nodes, beginnings }) => JSON.stringify([nodes, beginnings]);
  if (origin(run) !== origin(sb.run)) return 0;
  const shift = sb.packed.bytes.trace.indexOf(10) + 1 - start(0); // the header may have another length
  let at = 0;
  for (const [offset, size] of ranges) {
    if (at + size > start(0) && (offset < 0 || offset !== at + shift)) break;
    at += size;
  }
  let count = 0;
  while (count < run.count && start(count + 1) <= at) count += 1;
  return count;
};

/** The bytes of a text in base64. */
sb.bytes = (base64) => {
  if (Uint8Array.fromBase64) return Uint8Array.fromBase64(base64);
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < bytes.length; i += 1) bytes[i] = text.charCodeAt(i);
  return bytes;
};

/** The last four bytes of gzip tell the size: so the parts go where they belong, and are copied once. */
const unpacked = async (base64) => {
  const packed = sb.bytes(base64);
  const found = new Uint8Array(new DataView(packed.buffer).getUint32(packed.length - 4, true));
  const gzip = new DecompressionStream('gzip');
  const reader = gzip.readable.getReader();
  const writer = gzip.writable.getWriter();
  writer.write(packed).then(() => writer.close()).catch(() => {}); // what is wrong, the reader says
  for (let at = 0, part = await reader.read(); !part.done; part = await reader.read()) {
    found.set(part.value, at);
    at += part.value.length;
  }
  return found;
};

const columnsOf = (run, bytes, from) => {
  const columns = {};
  let at = from;
  for (const [name, type] of run.columns) {
    const size = TYPES[type].BYTES_PER_ELEMENT * run.count;
    columns[name] = new TYPES[type](bytes.slice(at, at + size).buffer);
    at += size;
  }
  const { t, cause } = columns;
  for (let i = 0, now = 0; i < run.count; i += 1) {
    t[i] = now += t[i]; // they come as differences
    cause[i] = cause[i] && cause[i] <= i ? i - cause[i] : -1;
  }
  return columns;
};

/** Where the line of event i begins; the lines are looked for only as far as somebody asks. */
const lineStarts = (bytes, count) => {
  const found = new Uint32Array(count + 1);
  let known = 0;
  return (i) => {
    for (; known <= i; known += 1) found[known] = bytes.indexOf(10, known ? found[known - 1] : 0) + 1;
    return found[i];
  };
};

/**
 * `sb.raw(i)`: the line of an event; `sb.parse(i)`: the event, made anew, for whoever looks at very
 * many; `sb.event(i)`: the event with that number, as docs/trace.md has it, kept for a while.
 */
const reader = (text, start) => {
  const parsed = new Map();
  const raw = (i) => decoder.decode(text.subarray(start(i), start(i + 1)));
  const parse = (i) => JSON.parse(exact(raw(i)));
  const event = (i) => {
    if (!parsed.has(i)) {
      if (parsed.size > 20000) parsed.clear();
      parsed.set(i, parse(i));
    }
    return parsed.get(i);
  };
  return { raw, parse, event };
};

/** JSON in which whole numbers that JavaScript would round are texts. */
const exact = (json) =>
  /\d{16}/.test(json) ? json.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (part) => (/^-?\d{16,}$/.test(part) ? `"${part}"` : part)) : json;

/** The trace as a file, to be replayed. */
sb.traceFile = async () => {
  const { bytes, trace } = sb.packed;
  const gzip = bytes ? await new Response(new Blob([bytes.trace]).stream().pipeThrough(new CompressionStream('gzip'))).blob() : sb.bytes(trace);
  return new Blob([gzip], { type: 'application/gzip' });
};
