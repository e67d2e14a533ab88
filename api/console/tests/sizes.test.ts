import { expect, test } from 'vitest';
import { binarySize } from '../src/site/words';

test('a volume has the size that its layout gives it', () => {
  const sizes = [0, 600, 1024, 30 * 1024, 457_862, 3.5 * 2 ** 20, 2 ** 31].map(binarySize);
  expect(sizes).toEqual(['0 MiB', '600 MiB', '1 GiB', '30 GiB', '447.1 GiB', '3.5 TiB', '2048 TiB']);
});
