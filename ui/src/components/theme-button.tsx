import { type ReactNode, useLayoutEffect, useState } from 'react';
import { Button } from 'react-aria-components';
import { Icon } from './icon.tsx';

const KEY = 'ichor.theme';

/** Switches between the light and dark theme. The system's theme applies until the user picks one. */
export function ThemeButton(): ReactNode {
  const [chosen, setChosen] = useState(() => localStorage.getItem(KEY));
  useLayoutEffect(() => {
    if (chosen !== null) document.documentElement.dataset.theme = chosen;
  }, [chosen]);
  function toggle(): void {
    const isDark = chosen === null ? matchMedia('(prefers-color-scheme: dark)').matches : chosen === 'dark';
    const next = isDark ? 'light' : 'dark';
    localStorage.setItem(KEY, next);
    setChosen(next);
  }
  return (
    <Button className="button" aria-label="Switch between light and dark theme" onPress={toggle}>
      <Icon name="theme" />
    </Button>
  );
}
