// A field for the name of a user or a group.

interface NameProps {
  readonly text?: string;
  readonly value: string;
  readonly onInput: (name: string) => void;
  readonly autocomplete?: 'username';
  readonly autofocus?: boolean;
}

/** The browser validates the name. It is trimmed, since phones append a space to a completed word. */
export function NameField({ text = 'Name', value, onInput, ...more }: NameProps) {
  return (
    <label>
      {text}
      <input
        {...more}
        required
        autocapitalize="none"
        maxLength={64}
        pattern=" *[A-Za-z0-9][A-Za-z0-9._\-]* *"
        title="Use letters, digits, dots, dashes and underscores. Begin with a letter or a digit."
        value={value}
        onInput={({ currentTarget }) => onInput(currentTarget.value.trim())}
      />
    </label>
  );
}
