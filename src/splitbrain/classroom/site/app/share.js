// A run for others: everything that makes it, as a file or behind the # of a link.

const SCHEMA = 'splitbrain.lab/1';
const MARK = '#lab=';

const through = async (data, stream) => new Uint8Array(await new Response(new Blob([data]).stream().pipeThrough(stream)).arrayBuffer());

/** Saves `shared` ({name, scenario, protocol, seed, digest, version}) as a file. */
sb.saveShared = (shared) => {
  const text = JSON.stringify({ schema: SCHEMA, ...shared }, null, 2);
  const link = sb.el('a', { href: URL.createObjectURL(new Blob([text], { type: 'application/json' })), download: `${shared.name}.lab.json` });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10000);
};

/** The address of this page with `shared` in it. */
sb.sharedLink = async (shared) => {
  const packed = await through(JSON.stringify({ schema: SCHEMA, ...shared }), new CompressionStream('gzip'));
  const letters = btoa(Array.from(packed, (byte) => String.fromCharCode(byte)).join(''));
  return `${location.href.split('#')[0]}${MARK}${letters.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
};

const read = (text) => {
  const shared = JSON.parse(text);
  const texts = ['name', 'scenario', 'protocol'].every((key) => typeof (shared[key] ?? '') === 'string');
  if (shared.schema !== SCHEMA || !shared.scenario || !texts) throw new Error(`expected a scenario with schema ${SCHEMA}, got schema ${shared.schema}`);
  return shared;
};

/** What a link to this page holds; null if it is an ordinary one. It is taken out of the address. */
sb.readLink = async () => {
  if (!location.hash.startsWith(MARK)) return null;
  const letters = atob(location.hash.slice(MARK.length).replaceAll('-', '+').replaceAll('_', '/'));
  history.replaceState(null, '', location.href.split('#')[0]);
  return read(new TextDecoder().decode(await through(Uint8Array.from(letters, (letter) => letter.charCodeAt(0)), new DecompressionStream('gzip'))));
};

/** Lets the user choose a file that somebody has shared; calls `taken` with what it holds, or `refused` with why not. */
sb.openShared = (taken, refused) => {
  const input = sb.el('input', { type: 'file', accept: '.json', onchange: async () => {
    try {
      taken(read(await input.files[0].text()));
    } catch (error) {
      refused(error.message);
    }
  } });
  input.click();
};
