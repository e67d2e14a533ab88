// What people say about a sheet, and what comes of its rows. The node reads the sheet itself.

import { isMap } from '../../api/fields';
import type { Fields, Schema } from '../../api/types';
import type { Outcome } from '../../change/plan.svelte';
import { command, line } from '../../site/words';

/** Reads lines of `HEADER=FIELD`. A header may have `=` in it. Throws at any other line. */
export function columnsOf(text: string): Record<string, string> {
  const lines = text.split('\n').filter((it) => it.trim());
  return Object.fromEntries(
    lines.map((line) => {
      const [, header, field] = /^\s*(\S.*?)\s*=\s*([^=\s]+)\s*$/.exec(line) ?? [];
      if (!header) throw new Error(`\`${line.trim()}\` is not \`HEADER=FIELD\`, as in \`Mgmt IP=bmc.address\`.`);
      return [header, field ?? ''];
    }),
  );
}

/** The command takes the password from a file, so it never has it. */
export const commandOf = (fileName: string, sheet: Schema['Import']) =>
  command(
    'machines',
    'import',
    fileName.replace(/^-/, './-'),
    ...Object.entries(sheet.columns ?? {}).map((pair) => `--column=${pair.join('=')}`),
    ...(sheet.bmc_user ? [`--bmc-user=${sheet.bmc_user}`] : []),
    ...(sheet.bmc_password ? ['--bmc-password-file', 'FILE'] : []),
    ...(sheet.accept_certificate ? ['--accept-certificate'] : []),
  );

/** As in `labels.rack: r1 → r2`. Only the name for a secret, which looks the same before and after. */
export const changesOf = ({ fields, before, after }: Schema['ImportedRow']) =>
  fields.map((field) => {
    const [old, changed] = [before, after].map(
      (side) => [valueOf(field, side)].flat().map(line).join(', ') || '(none)',
    );
    return old === changed ? field : `${field}: ${old} → ${changed}`;
  });

/** The name of a label may have dots of its own. */
function valueOf(field: string, side: Fields = {}): unknown {
  const [outer = '', ...inner] = field.split('.');
  const value = side[outer];
  return inner.length && isMap(value) ? value[inner.join('.')] : value;
}

export function outcomeOf(rows: Schema['ImportedRow'][]): Omit<Outcome, 'warnings'> {
  const changes = rows.flatMap(({ kind, key, result, fields, before, after }) =>
    result === 'unchanged' || result === 'skipped' ? [] : [{ kind, key, result, fields, before, after }],
  );
  const having = (result: string) => rows.filter((it) => it.result === result);
  return {
    changes,
    done: changes.map((it) => it.key),
    unchanged: having('unchanged').map((it) => it.key),
    refused: having('skipped').map((it) => ({ key: `Row ${it.row}`, reason: it.detail })),
  };
}
