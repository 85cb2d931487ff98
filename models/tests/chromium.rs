//! Headless Chromium, driven like a user: real clicks on visible elements, keys and text input. It
//! uses the DevTools protocol over two pipes, so it needs no port and no crate.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

/// Chromium reads commands from file descriptor 3 and answers on 4. The shell connects the pipes.
const START: &str = "exec chromium \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>/dev/null";

/// The greatest time to wait for a change of the page.
const PATIENCE: Duration = Duration::from_secs(30);

const FLAGS: [&str; 9] = [
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    // These features prepare a new process or frame for each load, which only costs time here.
    "--disable-features=BackForwardCache,RenderDocument,SpareRendererForSitePerProcess",
    "--no-first-run",
    "--remote-debugging-pipe",
    "--window-size=1500,1500",
];

/// A browser with one page. It is closed when dropped.
pub struct Browser {
    child: Child,
    commands: ChildStdin,
    answers: BufReader<ChildStdout>,
    session: Option<String>,
    asked: u64,
    _profile: tempfile::TempDir,
}

impl Browser {
    /// Starts the browser with an empty page.
    ///
    /// # Panics
    /// If `chromium` is not installed.
    pub fn start() -> Browser {
        let profile = tempfile::tempdir().expect("a temporary folder");
        let mut child = Command::new("sh")
            .args(["-c", START, "sh"])
            .args(FLAGS)
            .arg(format!("--user-data-dir={}", profile.path().display()))
            .arg("about:blank")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("there is a shell");
        let commands = child.stdin.take().expect("it is piped");
        let answers = BufReader::new(child.stdout.take().expect("it is piped"));
        let session = None;
        let mut browser =
            Browser { child, commands, answers, session, asked: 0, _profile: profile };
        browser.new_page("");
        browser
    }

    /// Opens a new page. The script runs before the page's own scripts.
    pub fn new_page(&mut self, script: &str) {
        self.session = None;
        let page = self.ask("Target.createTarget", json!({ "url": "about:blank" }));
        let target = json!({ "targetId": page["targetId"], "flatten": true });
        let attached = self.ask("Target.attachToTarget", target);
        self.session = attached["sessionId"].as_str().map(str::to_owned);
        self.ask("Page.enable", json!({}));
        self.ask("Page.addScriptToEvaluateOnNewDocument", json!({ "source": script }));
    }

    /// Sends one command, and returns its result.
    fn ask(&mut self, method: &str, params: Value) -> Value {
        self.asked += 1;
        let mut command = json!({ "id": self.asked, "method": method, "params": params });
        if let Some(session) = &self.session {
            command["sessionId"] = json!(session);
        }
        // If the browser has ended, the missing answer is reported below.
        let _ = write!(self.commands, "{command}\0").and_then(|()| self.commands.flush());
        loop {
            let mut answer = Vec::new();
            let read =
                self.answers.by_ref().read_until(0, &mut answer).expect("a pipe can be read");
            assert!(
                read > 0 && answer.pop() == Some(0),
                "this test needs `chromium` in the PATH, but it does not run"
            );
            let answer: Value = serde_json::from_slice(&answer).expect("answers are JSON");
            if answer["id"] == self.asked {
                assert!(answer["error"].is_null(), "{method}: {}", answer["error"]);
                return answer["result"].clone();
            }
        }
    }

    /// Opens an address.
    pub fn open(&mut self, url: &str) {
        let opened = self.ask("Page.navigate", json!({ "url": url }));
        assert!(opened["errorText"].is_null(), "{url}: {opened}");
    }

    /// Sets the size of the window, and whether the user prefers dark colours.
    pub fn emulates(&mut self, (width, height): (u32, u32), dark: bool) {
        let size =
            json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.ask("Emulation.setDeviceMetricsOverride", size);
        let scheme = if dark { "dark" } else { "light" };
        let features = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        self.ask("Emulation.setEmulatedMedia", json!({ "features": features }));
    }

    /// The value of an expression on the page; `null` if it is not available, for example before
    /// the page is loaded.
    pub fn value(&mut self, expression: &str) -> Value {
        let params = json!({ "expression": expression, "returnByValue": true });
        self.ask("Runtime.evaluate", params)["result"]["value"].clone()
    }

    /// Waits until a condition holds.
    ///
    /// # Panics
    /// If it does not hold in time.
    pub fn waits_for(&mut self, what: &str, condition: &str) {
        let begin = Instant::now();
        while self.sees(what, condition).is_err() {
            assert!(begin.elapsed() < PATIENCE, "nobody saw {what}: {condition}");
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Checks whether a condition holds now.
    ///
    /// # Errors
    /// If it does not hold.
    pub fn sees(&mut self, what: &str, condition: &str) -> Result<(), String> {
        let so = self.value(&format!("!!({condition})")) == true;
        if so { Ok(()) } else { Err(format!("not seen: {what}")) }
    }

    /// Clicks in the middle of an element.
    ///
    /// # Errors
    /// If the element does not exist, or is covered by another.
    pub fn click(&mut self, element: &str) -> Result<(), String> {
        let place = self.value(&format!(
            "(() => {{ const e = {element}; e.scrollIntoView({{ block: 'center' }}); \
             const box = e.getClientRects()[0]; \
             const x = box.x + box.width / 2, y = box.y + box.height / 2; \
             return e.contains(document.elementFromPoint(x, y)) ? [x, y] : null; }})()"
        ));
        let Some([x, y]) = place.as_array().map(Vec::as_slice) else {
            return Err(format!("not there, or hidden, or covered: {element}"));
        };
        for kind in ["mousePressed", "mouseReleased"] {
            let params = json!({ "type": kind, "x": x, "y": y, "button": "left", "clickCount": 1 });
            self.ask("Input.dispatchMouseEvent", params);
        }
        Ok(())
    }

    /// Types text at the cursor.
    pub fn types(&mut self, text: &str) {
        self.ask("Input.insertText", json!({ "text": text }));
    }

    /// Presses a key, for example `ArrowUp` with code 38.
    pub fn presses(&mut self, key: &str, code: u32) {
        for kind in ["rawKeyDown", "keyUp"] {
            let params = json!({ "type": kind, "key": key, "code": key,
                "windowsVirtualKeyCode": code });
            self.ask("Input.dispatchKeyEvent", params);
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
