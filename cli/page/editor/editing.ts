// The editor's state. It is separate from the editor's code, which is loaded only with the viewer.
import { signal } from '@preact/signals';

/** Whether the editor's window is open. The viewer is hidden meanwhile. */
export const isEditing = signal(false);
