// A component whose code is fetched when it is first shown.
import type { ComponentChildren, FunctionComponent } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { NOT_LOADED, withStyles } from './load.ts';

export function lazy<P extends object>(load: () => Promise<FunctionComponent<P>>): (props: P) => ComponentChildren {
  let Loaded: FunctionComponent<P> | undefined;
  return (props) => {
    const [outcome, setOutcome] = useState<'loaded' | 'failed' | null>(null);
    useEffect(() => {
      withStyles(load()).then(
        (component) => {
          Loaded = component;
          setOutcome('loaded');
        },
        () => setOutcome('failed'),
      );
    }, []);
    if (Loaded) return <Loaded {...props} />;
    return <p class={`sentence ${outcome ? 'problem' : 'quiet'}`}>{outcome ? NOT_LOADED : 'Loading …'}</p>;
  };
}
