// Runs the script of the browser lab against a stub DOM, to read or write drafts and shared runs.
// The request arrives as JSON on stdin; lab_page.py describes its keys.

import { readFileSync } from 'node:fs';
import { runInNewContext } from 'node:vm';

const { html, storage = {}, link = '', edit, share } = JSON.parse(readFileSync(0, 'utf8'));
const scripts = [...html.matchAll(/<script([^>]*)>(.*?)<\/script>/gs)];

/** Returns an object that has `members` and accepts any other access or call. */
const stub = (members = {}) => new Proxy(function () {}, {
  get: (_, key) => {
    if (key in members) return members[key];
    if (key === Symbol.iterator) return function* () {};
    return key === Symbol.toPrimitive ? () => '' : stub();
  },
  set: () => true,
  apply: () => stub(),
  construct: () => stub(),
});

let lab, savedFile, linkRead;
const editors = [];
const overrides = {
  editor: (_, changed) => editors[editors.push({ text: '', changed, element: stub() }) - 1],
  ...Object.fromEntries(['el', 'renew', 'clear', 'setTheme', 'startEngine'].map((name) => [name, stub()])),
};
const window = {
  set lab(namespace) {
    lab = namespace;
    for (const [name, value] of Object.entries(overrides)) Object.defineProperty(lab, name, { get: () => value, set() {} });
    let readLink;
    Object.defineProperty(lab, 'readLink', { get: () => () => (linkRead = readLink()), set: (value) => { readLink = value; } });
  },
};
const element = (id) => stub({ textContent: scripts.find(([, attributes]) => attributes.includes(`id="${id}"`))?.[2] });
const stubbed = ['addEventListener', 'clearTimeout', 'history', 'matchMedia', 'cancelAnimationFrame', 'requestAnimationFrame', 'setTimeout'];

runInNewContext(scripts.find(([, , source]) => source.includes('window.lab ='))[2], {
  ...Object.fromEntries(stubbed.map((name) => [name, stub()])),
  atob, btoa, Blob, CompressionStream, DecompressionStream, Response, TextDecoder, URLSearchParams, window,
  document: stub({ getElementById: element }),
  localStorage: { getItem: (key) => storage[key] ?? null, setItem: (key, value) => { storage[key] = value; } },
  location: new URL(link || 'https://lab.example/'),
  URL: { createObjectURL: (blob) => { savedFile = blob; } },
});
await linkRead;
await new Promise(setImmediate);

const [scenario, protocol] = editors;
if (edit) {
  if (lab.session?.state.item === null) lab.session.open(lab.item('ping-ack'), false); // since 0.3, it starts on a home page
  [scenario.text, protocol.text] = [edit.scenario, edit.protocol];
  scenario.changed();
}
const response = { storage, editors: { scenario: scenario.text, protocol: protocol.text } };
if (share) {
  lab.saveShared(share);
  Object.assign(response, { file: await savedFile.text(), link: await lab.sharedLink(share) });
}
console.log(JSON.stringify(response));
