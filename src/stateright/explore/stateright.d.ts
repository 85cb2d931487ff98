// The globals of stateright 0.31's `ui/app.js` that `page.js` uses.

/** An observable of Knockout: call it without an argument to read it, and with one to set it. */
interface Observable<T> {
  (): T;
  (value: T): void;
  subscribe(callback: (value: T) => void): void;
}

/** A step on a path, or the entry before the starts, whose `path` is empty. */
interface ExplorerStep {
  /** The step's number and words. */
  action: string;
  /** The violation, if there is one, and what the step changed. */
  outcome?: string;
  state: string;
  /** The indices of the steps that lead here, each after a slash. */
  path: string;
  nextSteps: Observable<ExplorerStep[]>;
  /** The steps that lead here, from the entry before the starts to this step. */
  pathSteps(): ExplorerStep[];
}

/** The status of the search, made from the answer to `/.status`. */
declare class Status {
  constructor(answer: unknown);
}

declare const app: {
  selectedStep: Observable<ExplorerStep>;
  farthestStep: Observable<ExplorerStep>;
  status: Observable<Status>;
};
