// The globals of stateright 0.31's `ui/app.js` that the scripts use, and the server's answers.

/** An observable of Knockout: call it without an argument to read it, and with one to set it. */
interface Observable<T> {
  (): T;
  (value: T): void;
  subscribe(callback: (value: T) => void): void;
  valueHasMutated(): void;
}

/** A property of stateright's search: its expectation, its name, and its counterexample. */
type PropertyAnswer = [string, string, string | null];

/** The answer to `/.status`. */
interface StatusAnswer {
  done: boolean;
  /** What the user has last asked of the search. */
  phase: "notStarted" | "running" | "stopped";
  properties: PropertyAnswer[];
  /** The properties that the search does not decide. The trace may be a counterexample. */
  unchecked: { name: string; reason: string; discovery: string | null }[];
}

/** The answer to `/.run`. */
interface RunAnswer {
  /** The path. Only its last two steps have states. */
  trace: Trace;
  /** For each step of `trace`, how many steps of the path lead there. Each tick is one of those. */
  positions: number[];
}

/** A step in the answer to `/.path` or `/.next`. */
interface StepEntry {
  /** The step's number and words. */
  action: string;
  actionIndex: number;
  fingerprint: string;
  /** The indices of the properties that the state violates, if the request asks for them. */
  violated: number[] | null;
  /** In a path: whether this is a tick that the next step counts, too. */
  isCounted: boolean;
  /** In a path: whether the step is in the cycle of a lasso. */
  repeats: boolean;
}

/** A property, as the page lists it. */
interface ShownProperty {
  expectation: string;
  name: string;
  summary: string;
  icon?: string;
  discoveryPath?: string | null;
}

/** A step on a path, or the entry before the starts, whose `path` is empty. */
interface ExplorerStep {
  /** The step's number and words. */
  action: string;
  /** A text that is the same for equal states. */
  state: string;
  /** The indices of the steps that lead here, each after a slash. */
  path: string;
  properties: ShownProperty[];
  icons: string;
  nextSteps: Observable<ExplorerStep[]>;
  /** The steps that lead here, from the entry before the starts to this step. */
  pathSteps(): ExplorerStep[];
  /** The address of the path to this step, with the step selected that is so many before it. */
  computeUriWithOffset(offset: number): string;
}

declare const Step: {
  new (parts: {
    action: string;
    actionIndex: number;
    state: string;
    properties: PropertyAnswer[];
    prevStep: ExplorerStep;
  }): ExplorerStep;
  PRE_INIT: ExplorerStep;
};

/** The status of the search. */
declare class Status {
  constructor(answer: StatusAnswer);
  progress: string;
  properties: ShownProperty[];
}

declare function getProperty(property: PropertyAnswer, isDone: boolean): ShownProperty;
declare function getPropertyForState(property: PropertyAnswer, path: string): ShownProperty;

declare const app: {
  selectedStep: Observable<ExplorerStep>;
  farthestStep: Observable<ExplorerStep>;
  status: Observable<Status>;
  showPerStateProperties: Observable<boolean>;
};

declare const ko: { cleanNode(node: Node): void };
