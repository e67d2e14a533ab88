// What a person has chosen for this browser.

function stored<T extends string>(name: string, usual: T) {
  let value = $state((localStorage.getItem(`muster-${name}`) ?? usual) as T);
  return {
    get value() {
      return value;
    },
    set value(chosen: T) {
      localStorage.setItem(`muster-${name}`, (value = chosen));
    },
  };
}

export const theme = stored<'system' | 'light' | 'dark'>('theme', 'system');
export const shortcuts = stored<'on' | 'off'>('shortcuts', 'on');
