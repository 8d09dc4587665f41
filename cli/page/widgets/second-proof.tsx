// The part of a login form that asks for a code, once the server has accepted the password and wants a second proof.
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { AnswerError, STOPPED } from '../api/server.ts';

/** A login code has about a hundred characters, and a recovery code about twenty. */
const LOGIN_CODE_LENGTH_MIN = 40;

/** At most one of them. `otp`: the app's code, or a recovery code. */
export interface Proof {
  readonly otp?: string;
  readonly loginCode?: string;
}

interface SecondProof {
  /** For the form. Null until a code is wanted. */
  readonly field: ComponentChildren;
  /** Runs a login with what was typed. @throws AnswerError STOPPED when the field shows the refusal. */
  readonly withProof: <T>(logIn: (proof: Proof) => Promise<T>) => Promise<T>;
}

/** @param userId as it is typed. Another account may need no code. */
export function useSecondProof(userId: string): SecondProof {
  const [demand, setDemand] = useState<{ error: AnswerError; isRefusal: boolean } | null>(null);
  const [typed, setTyped] = useState('');
  const input = useRef<HTMLInputElement>(null);
  const id = useId();
  useLayoutEffect(() => input.current?.focus(), [demand]);
  useEffect(() => {
    setDemand(null);
    setTyped('');
  }, [userId]);

  const withProof: SecondProof['withProof'] = async (logIn) => {
    const text = typed.trim();
    try {
      return await logIn(text === '' ? {} : text.length >= LOGIN_CODE_LENGTH_MIN ? { loginCode: text } : { otp: text });
    } catch (error) {
      if (!(error instanceof AnswerError) || error.code !== 'SECOND_FACTOR_NEEDED') throw error;
      setDemand({ error, isRefusal: text !== '' });
      setTyped('');
      throw new AnswerError(STOPPED);
    }
  };
  if (demand === null) return { field: null, withProof };
  const { error, isRefusal } = demand;
  const hasNoApp = error.reason === 'login_code_needed';
  const field = (
    <>
      <p id={id} role="alert" class={isRefusal ? 'refusal' : undefined}>
        {error.message}.{error.advice && ` ${error.advice}`}
      </p>
      <CodeField text={hasNoApp ? 'Login code' : 'Code'} value={typed} onInput={setTyped} input={input} about={id} />
      {!hasNoApp && (
        <p class="quiet">Have you lost both? Ask whoever runs the server for a login code, and paste it here.</p>
      )}
    </>
  );
  return { field, withProof };
}

interface CodeProps {
  readonly text: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  /** Only an app's code fits, so a phone shows its number pad. */
  readonly isNumeric?: boolean;
  readonly input?: { current: HTMLInputElement | null };
  /** The id of the text that describes it. */
  readonly about?: string;
}

/** The code is sent as it is typed. The trackers ignore its spaces and dashes. */
export function CodeField({ text, value, onInput, isNumeric = false, input, about }: CodeProps) {
  return (
    <label>
      {text}
      <input
        required
        ref={input ?? null}
        aria-describedby={about}
        autocomplete="one-time-code"
        autocapitalize="none"
        spellcheck={false}
        inputMode={isNumeric ? 'numeric' : 'text'}
        value={value}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
    </label>
  );
}
