// Unpacks the calls of a history, and finds those of an interval of time.

/**
 * @param {PackedHistory} packed
 * @returns {RecordedHistory}
 */
function unpackHistory(packed) {
  const calls = unpackCalls(packed);
  linearize(unpackOrder(packed.order, calls));
  const end = calls.reduce((end, call) => Math.max(end, call.returned ?? call.invoked), 1) + 1;
  let latest = 0;
  const reach = calls.map((call) => {
    latest = Math.max(latest, call.returned ?? end);
    return latest;
  });
  const marks = packed.marks.map(([time, text, node]) => ({
    time,
    text: node === null ? text : `${text} @${node}`,
  }));
  const core = calls.filter((call) => call.isCore);
  return { calls, core, cycle: packed.cycle, keys: packed.keys, marks, end, reach };
}

/** @param {PackedNumbers} packed */
function unpackNumbers(packed) {
  const numbers = [];
  let number = 0;
  let unit = 1;
  for (const character of atob(packed)) {
    const byte = character.charCodeAt(0);
    number += (byte & 0x7f) * unit;
    unit *= 0x80;
    if (byte < 0x80) {
      numbers.push(number);
      number = 0;
      unit = 1;
    }
  }
  return numbers;
}

/** @param {PackedHistory} packed */
function unpackCalls(packed) {
  const columns = unpackNumbers(packed.columns);
  const keys = unpackNumbers(packed.of);
  const texts = packed.texts.split("\n");
  const core = new Set(packed.core);
  const cycle = new Set(packed.cycle.map((member) => member.call));
  /** @type {HistoryCall[]} */
  const calls = [];
  let invoked = 0;
  for (let index = 0; 3 * index < columns.length; index++) {
    const [process, delay, duration] = columns.slice(3 * index, 3 * index + 3);
    invoked += delay;
    calls.push({
      process: packed.processes[process],
      key: keys[index] ?? 0,
      text: texts[index],
      invoked,
      returned: duration === 0 ? null : invoked + duration - 1,
      isCore: core.has(index),
      isInCycle: cycle.has(index),
      linearized: null,
    });
  }
  return calls;
}

/**
 * @param {PackedNumbers} packed
 * @param {HistoryCall[]} calls
 */
function unpackOrder(packed, calls) {
  let index = 0;
  return unpackNumbers(packed).map((distance) => {
    index += distance % 2 === 0 ? distance / 2 : (1 - distance) / 2;
    return calls[index];
  });
}

/**
 * Gives each call of a legal order its linearization point. A call takes effect when it and all
 * before it are invoked. The calls of one moment share the time up to the next moment.
 * @param {HistoryCall[]} order
 */
function linearize(order) {
  let first = 0;
  while (first < order.length) {
    const moment = order[first].invoked;
    let next = first;
    while (next < order.length && order[next].invoked <= moment) {
      next++;
    }
    for (let index = first; index < next; index++) {
      const time = moment + (index - first + 1) / (next - first + 1);
      order[index].linearized = { rank: index + 1, time };
    }
    first = next;
  }
}

/**
 * The first index for which a condition holds, or `length`. It must hold for all later ones, too.
 * @param {number} length
 * @param {(index: number) => boolean} holds
 */
function bisect(length, holds) {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return low;
}

/**
 * The calls that are running at some time of an interval.
 * @param {RecordedHistory} history
 * @param {number} from
 * @param {number} to
 */
function callsBetween({ calls, reach, end }, from, to) {
  const first = bisect(calls.length, (index) => reach[index] >= from);
  const last = bisect(calls.length, (index) => calls[index].invoked > to);
  return calls.slice(first, last).filter((call) => (call.returned ?? end) >= from);
}

/**
 * For each of these calls: the time at which its process invokes the next of them, or infinity.
 * @param {HistoryCall[]} calls
 */
function nextInvocations(calls) {
  /** @type {Map<number, number>} */
  const next = new Map();
  const times = calls.toReversed().map((call) => {
    const time = next.get(call.process) ?? Infinity;
    next.set(call.process, call.invoked);
    return time;
  });
  return times.reverse();
}
