/** Called before a program's own code. */
declare function prepareProcess(): void;
export = prepareProcess;
