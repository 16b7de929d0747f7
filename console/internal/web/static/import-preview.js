// The preview of an import.
/** @import { ImportResult, Message } from './types.js' */
import { h } from './dom.js';
import { count } from './format.js';
import { oneLine } from './message-table.js';
import { table } from './page.js';

/** @param {ImportResult} result */
export function importPreview({ records, tombstones, first, ignored }) {
  const columns = [
    { text: 'Key', class: 'clip key' }, { text: 'Value', class: 'clip' }, { text: 'Headers', class: 'clip' },
  ];
  const rows = (first ?? []).map((m) => [
    h('code', null, oneLine(m.key)),
    h('code', null, oneLine(m.value)),
    headers(m),
  ]);
  return [
    h('p', null, h('b', null, `${count(records, 'message')} will be imported.`),
      ignored?.length ? ` Ignored columns: ${ignored.join(', ')}.` : ''),
    tombstones ? h('p', { class: 'note wrap' },
      `The file has ${count(tombstones, 'tombstone')}. In a compacted topic, a tombstone deletes its key.`) : null,
    table(columns, rows, { label: 'Preview' }),
  ];
}

/** @param {Message} m */
function headers(m) {
  return (m.headers ?? []).map(([name, text], i) => {
    const value = { form: m.headerForms?.[i] ?? 'text', text, display: m.headerDisplays?.[i] };
    return h('div', { class: 'mono' }, name, '=', oneLine(value));
  });
}
