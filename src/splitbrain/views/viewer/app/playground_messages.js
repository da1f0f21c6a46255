// How the picture shows a message of any protocol: its colour, its class name, and yes or no.

const { perRun, kindOf, classOf, unwrap } = sb.viewParts;
const TONES = ['accent', 'mark', 'text/2', 'text/3', 'text/5', 'info', 'ink', 'text/6']; // in the order of the plots' colours
const REPLY_SHARE = 0.9; // a request may answer a reply too, as a retry does, but not nearly always
const MAX_KEY = 6;
const SEGMENTS = ['Tcp', 'TcpControl', 'Udp']; // the messages of programs

/** The run's message classes in order of appearance: name → {tone, isReply, isClient}. A reply has its request's tone. */
const classes = perRun(() => {
  const counted = new Map();
  const isOnRing = (number) => sb.playground.nodes().includes(sb.run.nodes[number]);
  sb.src.forEach((src, event) => {
    if (src < 0 || !classOf(event)) return;
    if (!counted.has(classOf(event))) counted.set(classOf(event), { all: 0, replies: 0, isClient: !isOnRing(src) || !isOnRing(sb.node[event]) });
    const [count, cause] = [counted.get(classOf(event)), sb.cause[event]];
    count.all += 1;
    if (kindOf(cause) !== 'message' || sb.src[cause] !== sb.node[event]) return;
    count.replies += 1;
    count.request ??= classOf(cause);
  });
  const found = new Map();
  for (const [name, { all, replies, request, isClient }] of counted) {
    const isReply = replies > REPLY_SHARE * all;
    // Only the first reply to a request can have its tone, or the key could not tell two of them apart.
    const shared = isReply && found.get(request)?.tone;
    const own = TONES[sb.run.message_colours?.[name]?.[0] ?? 0];
    const isFree = (one) => one && ![...found.values()].some((other) => other.isReply === isReply && other.tone === one);
    const tone = isClient ? 'muted' : [shared, own, ...TONES].find(isFree) ?? own;
    found.set(name, { tone, isReply, isClient });
  }
  return found;
});

sb.playground.hasSegments = () => SEGMENTS.some((name) => classes().has(name));

/** A segment's class says little, so it is labelled with the start of its payload, or with its kind. */
const segmentLook = (value) => SEGMENTS.includes(value?.$) && { detail: String(value.text ?? value.kind ?? '').trim().replace(/^(.{24}).+/su, '$1…') };

/** Returns the rule by which a step refused a request, if the node's state proves it. See report/diagnosis/refusals.py. */
sb.playground.refusal = (step) => {
  if (!(step >= 0) || !sb.playground.view().refusal) return undefined; // it may precede the page's window
  const event = sb.event(step);
  return sb.playground.view().refusal(event, unwrap(event.value) ?? {}, sb.state(event.node, step) ?? {}) || undefined;
};

/** Returns {name, tone, hollow, answer, why, detail}. `answer` is 'yes' or 'no' if the message has exactly one boolean field. */
sb.playground.messageLook = (envelope, step) => {
  const value = unwrap(envelope);
  const { tone = 'muted', isReply = false } = classes().get(value?.$) ?? {};
  const own = segmentLook(value) || (sb.playground.view().message?.(value) ?? {});
  const flags = Object.values(value ?? {}).filter((field) => typeof field === 'boolean');
  // In a request, a false field is an option that is switched off, and "no" would read as a refusal.
  const answers = flags.length === 1 && (flags[0] || isReply || own.answers);
  const answer = flags[0] ? 'yes' : 'no';
  const why = answers && !flags[0] ? sb.playground.refusal(step) : undefined;
  return { name: String(value?.$ ?? 'message'), tone, hollow: isReply, answer: answers ? answer : null, why, ...own };
};

/** Returns the key to the messages between nodes, as [text, tone]. */
sb.playground.messageKey = () => [...classes()]
  .filter(([, { isClient }]) => !isClient).slice(0, MAX_KEY)
  .map(([name, { tone, isReply }]) => [`${isReply ? '○' : '●'} ${sb.short(name, 20)}`, tone]);
