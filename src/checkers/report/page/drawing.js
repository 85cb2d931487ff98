// Draws a timeline. It uses a canvas, because a history may have 100,000 calls.

/** Narrower bars have no outline, no linearization point and no text. */
const DETAILED_WIDTH = 6;

/** @param {number} process */
function laneName(process) {
  return `process ${process}`;
}

/** The colours and the font of the theme, which depend on the user's colour scheme. */
function readTheme() {
  const style = getComputedStyle(document.documentElement);
  const variable = (/** @type {string} */ name) => style.getPropertyValue(`--${name}`);
  return {
    paper: variable("paper"),
    ink: variable("ink"),
    soft: variable("soft"),
    line: variable("line"),
    call: variable("call"),
    bad: variable("bad"),
    warn: variable("warn"),
    accent: variable("accent"),
    font: `12px ${variable("font")}`,
  };
}

class Drawing {
  /** @param {Timeline} timeline */
  constructor(timeline) {
    const context = timeline.canvas.getContext("2d");
    if (!context) {
      throw new Error("this browser can't draw on a canvas");
    }
    this.timeline = timeline;
    this.context = context;
    this.theme = readTheme();
    context.font = this.theme.font;
    const last = timeline.history.calls.reduce((last, call) => Math.max(last, call.process), 0);
    timeline.namesWidth = Math.ceil(context.measureText(laneName(last)).width) + 20;
  }

  draw() {
    const { context, timeline } = this;
    this.theme = readTheme();
    // Setting the size clears the canvas, and resets its context.
    timeline.canvas.width = timeline.width * devicePixelRatio;
    timeline.canvas.height = timeline.height * devicePixelRatio;
    context.scale(devicePixelRatio, devicePixelRatio);
    context.font = this.theme.font;
    context.textBaseline = "middle";
    this.drawLanes();
    context.beginPath();
    context.rect(timeline.namesWidth, 0, timeline.width, timeline.height);
    context.clip();
    this.drawMarks();
    this.drawCalls();
    drawCycle(this);
  }

  /** @param {number} y */
  isLaneInView(y) {
    return y > -LANE_HEIGHT && y < this.timeline.height + LANE_HEIGHT;
  }

  drawLanes() {
    const { context, timeline, theme } = this;
    for (const process of timeline.lanes.keys()) {
      const y = timeline.y(process);
      if (this.isLaneInView(y)) {
        context.fillStyle = theme.line;
        context.fillRect(timeline.namesWidth, Math.round(y), timeline.width, 1);
        context.fillStyle = theme.ink;
        context.fillText(laneName(process), 10, y);
      }
    }
  }

  drawMarks() {
    const { context, timeline } = this;
    const { marks } = timeline.history;
    context.fillStyle = this.theme.warn;
    for (const [index, mark] of marks.entries()) {
      const x = timeline.x(mark.time);
      if (x >= timeline.namesWidth && x <= timeline.width) {
        const next = Math.min(timeline.width, timeline.x(marks[index + 1]?.time ?? Infinity));
        context.fillRect(x, 0, 1, timeline.height);
        context.fillText(this.fitted(mark.text, next - x - 8), x + 4, MARGIN / 2);
      }
    }
  }

  drawCalls() {
    const { timeline } = this;
    const calls = timeline.callsInView();
    const nextInvoked = nextInvocations(calls);
    const isOnTop = (/** @type {HistoryCall} */ call) => call.isCore || call === timeline.selected;
    /**
     * For each process, the pixel at which its last bar begins.
     * @type {Map<number, number>}
     */
    const lastPixel = new Map();
    for (const [index, call] of calls.entries()) {
      const { left, width } = this.bar(call);
      // Of calls that are narrower than a pixel, one for each pixel and lane is enough.
      const isNew = width >= 2 || lastPixel.get(call.process) !== Math.floor(left);
      if (isNew && !isOnTop(call)) {
        lastPixel.set(call.process, Math.floor(left));
        this.drawCall(call, nextInvoked[index]);
      }
    }
    // These come last, so that nothing covers them.
    for (const [index, call] of calls.entries()) {
      if (isOnTop(call)) {
        this.drawCall(call, nextInvoked[index]);
      }
    }
  }

  /**
   * The rectangle of a call. It ends just outside the view, so that its text stays inside.
   * @param {HistoryCall} call
   */
  bar(call) {
    const { timeline } = this;
    const left = Math.max(timeline.namesWidth - 3, timeline.x(call.invoked));
    const right = Math.min(timeline.width + 3, timeline.x(call.returned ?? timeline.history.end));
    const width = Math.max(call.isCore ? 3 : 1, right - left);
    return { left, width, y: timeline.y(call.process) };
  }

  /**
   * @param {HistoryCall} call
   * @param {number} nextInvoked The time at which the next bar of its lane begins.
   */
  drawCall(call, nextInvoked) {
    const { context, theme, timeline } = this;
    const { left, width, y } = this.bar(call);
    if (!this.isLaneInView(y)) {
      return;
    }
    const top = y - BAR_HEIGHT / 2;
    const isSelected = call === timeline.selected;
    const ordinary = call.returned === null ? theme.soft : theme.call;
    const colour = call.isCore ? theme.bad : ordinary;
    if (width < DETAILED_WIDTH) {
      // However narrow a call of the violation is, it stands out.
      const overhang = call.isCore || isSelected ? 4 : 0;
      context.fillStyle = isSelected ? theme.accent : colour;
      context.globalAlpha = overhang > 0 ? 1 : 0.45;
      context.fillRect(left, top - overhang, width, BAR_HEIGHT + 2 * overhang);
      context.globalAlpha = 1;
      return;
    }
    context.beginPath();
    context.roundRect(left + 0.5, top + 0.5, width - 2, BAR_HEIGHT - 1, 3);
    context.fillStyle = theme.paper;
    context.fill();
    context.fillStyle = colour;
    context.globalAlpha = call.isCore ? 0.22 : 0.12;
    context.fill();
    context.globalAlpha = 1;
    context.strokeStyle = isSelected ? theme.accent : colour;
    context.lineWidth = isSelected ? 2.5 : 1;
    context.stroke();
    context.fillStyle = theme.ink;
    if (call.linearized) {
      const x = Math.min(timeline.x(call.linearized.time), left + width - 3);
      context.fillRect(x, top + BAR_HEIGHT - 4, 2, 8);
    }
    if (call.isInCycle) {
      // Its label is drawn with the cycle.
      return;
    }
    const right = left + width;
    const roomAfter = Math.min(timeline.width, timeline.x(nextInvoked)) - right - 16;
    const textWidth = context.measureText(call.text).width;
    if (textWidth > width - 12 && textWidth <= roomAfter) {
      // The text hides the line of the lane.
      context.clearRect(right, y - 2, textWidth + 8, 4);
      context.fillText(call.text, right + 4, y + 0.5);
    } else {
      context.fillText(this.fitted(call.text, width - 12), left + 6, y + 0.5);
    }
  }

  /**
   * The text if there is room for it, or else the response, or else its beginning and an ellipsis.
   * @param {string} text
   * @param {number} room
   */
  fitted(text, room) {
    if (room < DETAILED_WIDTH) {
      return "";
    }
    const fits = (/** @type {string} */ text) => this.context.measureText(text).width <= room;
    if (fits(text)) {
      return text;
    }
    const response = text.slice(text.lastIndexOf("→"));
    if (response.length > 1 && fits(response)) {
      return response;
    }
    const characters = [...text];
    const beginning = (/** @type {number} */ length) => `${characters.slice(0, length).join("")}…`;
    const length = bisect(characters.length, (length) => !fits(beginning(length + 1)));
    return length > 0 ? beginning(length) : "";
  }
}
