// What people say about a sheet, and what comes of its rows. The node reads the sheet itself.

import type { Schema } from '../../api/types';
import type { Outcome } from '../../change/plan.svelte';
import { command } from '../../site/words';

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

export function outcomeOf(rows: Schema['ImportedRow'][]): Omit<Outcome, 'warnings'> {
  const changes = rows.flatMap(({ kind, key, result, fields }) =>
    result === 'unchanged' || result === 'skipped' ? [] : [{ kind, key, result, fields }],
  );
  const having = (result: string) => rows.filter((it) => it.result === result);
  return {
    changes,
    done: changes.map((it) => it.key),
    unchanged: having('unchanged').map((it) => it.key),
    refused: having('skipped').map((it) => ({ key: `Row ${it.row}`, reason: it.detail })),
  };
}
