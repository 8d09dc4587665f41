declare function startsGateway(argv: readonly string[]): boolean;

export = startsGateway;
