// When V8 optimises a function. Node offers no other way to say so than V8's flags.
import { setFlagsFromString } from 'node:v8';

/**
 * From now on. A download calls hundreds of functions some hundred times each. V8 would compile each of them again after 400 calls, which
 * took an eighth of a swarm's CPU, and was done when the file was. What runs for every packet or row is still optimised within moments.
 */
export function optimiseLater(): void {
  setFlagsFromString('--invocation-count-for-maglev=5000');
  setFlagsFromString('--invocation-count-for-turbofan=20000');
}
