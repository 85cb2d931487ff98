//! Serves stateright's web explorer for a scenario, behind a small proxy.
//!
//! The explorer's URL for a state has one number for each step that leads there, so it is long. The
//! proxy redirects a short URL to it, and forwards all other requests to the explorer, which
//! listens on another port.
//!
//! The proxy adds style sheets and scripts to the page, which fit it on one screen, and show a path
//! with the trace viewer's diagram and state trees. It stops and resumes stateright's search, and
//! amends its status. It describes steps itself, with the numbers and words that they have in a
//! listing. stateright's page would ask for each state of a path in turn, and its server would
//! replay the path for every step that is enabled in that state.
//!
//! A state's tree highlights what the selected step has changed. If the trees don't fit, each
//! unchanged node is folded into one line, which a click opens. A property is *Not searched yet*
//! until stateright's search starts, and *Incomplete* if that is stopped without a counterexample.
//! A stopped search uses no CPU time. If the opened run violates a property that this search can't
//! check, the page lists that run as the counterexample.
//!
//! The explorer reads its page from the folder `ui` in the working directory, if there is one, so a
//! project's own `ui/app.js` would replace stateright's. The proxy therefore fetches these files
//! once, while the working directory is an empty folder.

mod opening;
mod status;
mod steps;
mod walk;

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seedbed_pages::viewer;
use seedbed_support::markup::{self, Assets};
use serde_json::{Value, json};
use stateright::Model;

use crate::world::Instance;

use super::WorldModel;
use super::gate::Gate;
#[doc(hidden)]
pub use opening::{Opening, STARTS_MAX};
use steps::Steps;

/// The path of the short URL, which redirects to the last state of a trace.
pub const SHORT: &str = "trace";

/// The most bytes in one line of a request. The address of a path has a few for each step.
const LINE_MAX: u64 = 1 << 21;

/// The files of stateright's page.
const PAGE: [&str; 4] = ["/", "/app.css", "/app.js", "/knockout-3.5.0.js"];

/// What the proxy adds to stateright's page.
const ASSETS: Assets<'static> = Assets {
    styles: &[include_str!("page.css")],
    scripts: &[include_str!("search.js"), include_str!("panes.js"), include_str!("page.js")],
};

/// The error for an address on which the explorer can't listen.
#[derive(Debug, thiserror::Error)]
#[error("can't listen on {address}: {reason}; choose another address with `--address`")]
pub struct Unbindable {
    /// The address that could not be bound.
    pub address: SocketAddr,
    /// The operating system's error.
    pub reason: io::Error,
}

/// Binds the address on which the explorer is to be served.
///
/// # Errors
/// If the address is in use or does not belong to this machine.
pub fn listen(address: SocketAddr) -> Result<TcpListener, Unbindable> {
    TcpListener::bind(address).map_err(|reason| Unbindable { address, reason })
}

/// Serves the explorer until the process ends. The short URL redirects to `steps`, which is
/// stateright's path to a state.
///
/// For a few milliseconds at the start, it changes the working directory of the process.
///
/// # Errors
/// If no port is free for stateright's own server.
#[doc(alias = "state-space explorer")]
pub fn explore(
    instance: &Arc<Instance>,
    listener: TcpListener,
    steps: String,
) -> Result<(), Unbindable> {
    serve(
        Opening { steps, ..Opening::new("unnamed scenario", Instance::entered(instance)) },
        listener,
    )
}

/// Serves the explorer like [`explore`].
#[doc(hidden)]
pub fn serve(opening: Opening, listener: TcpListener) -> Result<(), Unbindable> {
    // stateright binds this port itself, so it has to be free again.
    let inner = listen((Ipv4Addr::LOCALHOST, 0).into())?.local_addr().expect("it is bound");
    let scenario = json!({
        "name": opening.name,
        "settings": opening.instance.settings().to_string(),
        "summary": opening.summary,
        "isViolated": opening.violation.is_some(),
    });
    let model = || WorldModel {
        further_start: opening.further_start.clone(),
        ..WorldModel::for_explorer(&opening.instance)
    };
    let gate = Arc::new(Gate::default());
    let searched = WorldModel {
        gate: Some(Arc::clone(&gate)),
        describes_steps: false,
        starts_max: STARTS_MAX,
        ..model()
    };
    // The status says what the search could not decide, and the search's evaluator knows that.
    let evaluator = Arc::clone(&searched.evaluator);
    // A path from `locate` has the true index of its start, however large that is.
    let starts_max = if opening.further_start.is_some() { STARTS_MAX } else { usize::MAX };
    let steps = Steps::new(WorldModel { evaluator, starts_max, ..model() }, opening);
    let assets = [viewer::ASSETS, ASSETS];
    let additions =
        markup::page_with_assets(include_str!("additions.html"), &assets, &[], &scenario);
    let elsewhere = Elsewhere::new();
    std::thread::spawn(move || {
        let mut page = PAGE.map(|file| fetched(inner, file).unwrap_or_default());
        drop(elsewhere);
        page[0] = with_additions(&page[0], &additions).unwrap_or_default();
        let front = Arc::new(Front { explorer: inner, steps, gate, page });
        for client in listener.incoming().flatten() {
            let front = Arc::clone(&front);
            // A browser that has gone away needs no answer.
            std::thread::spawn(move || drop(front.answer(&client)));
        }
    });
    // This returns only when its server stops.
    searched.checker().serve(inner);
    Ok(())
}

/// What stands between the browser and stateright's explorer.
struct Front {
    explorer: SocketAddr,
    steps: Steps,
    gate: Arc<Gate>,
    /// The answers that have the files of the explorer's page.
    page: [String; PAGE.len()],
}

impl Front {
    /// Answers one request: redirects the short address, describes steps, stops the search, or
    /// passes the request on to the explorer.
    fn answer(&self, mut client: &TcpStream) -> io::Result<()> {
        let mut request = BufReader::new(client);
        let mut line = String::new();
        request.by_ref().take(LINE_MAX).read_line(&mut line)?;
        let path = line.split(' ').nth(1).unwrap_or_default().to_owned();
        let is_post = line.starts_with("POST ");
        // The connection ends with its first request, so that all of them are seen here. In this
        // version of HTTP the answer is in one piece.
        let line_passed_on = line.replace("HTTP/1.1", "HTTP/1.0");
        let mut passed_on = format!("{line_passed_on}Connection: close\r\n");
        while !matches!(line.as_str(), "" | "\r\n" | "\n") {
            line.clear();
            request.by_ref().take(LINE_MAX).read_line(&mut line)?;
            passed_on += &line;
        }
        if path.strip_prefix('/') == Some(SHORT) {
            let location = format!("/#/steps/{}", self.steps.trace_address());
            return write!(
                client,
                "HTTP/1.1 302 Found\r\nLocation: {location}\r\nContent-Length: 0\r\n\
                 Connection: close\r\n\r\n"
            );
        }
        let file = PAGE.iter().position(|file| *file == path).map(|file| &self.page[file]);
        if let Some(answer) = file.filter(|answer| !answer.is_empty()) {
            return client.write_all(answer.as_bytes());
        }
        if let Some(answer) = self.described(&path) {
            return client.write_all(answer.as_bytes());
        }
        if is_post && path == "/.stop" {
            self.gate.stop();
            return client.write_all(success("text/plain", "").as_bytes());
        }
        if is_post && path == "/.runtocompletion" {
            self.gate.run();
        }
        let mut explorer = connected(self.explorer)?;
        explorer.write_all(passed_on.as_bytes())?;
        if path != "/.status" {
            return io::copy(&mut explorer, &mut client).map(drop);
        }
        let mut answer = String::new();
        explorer.read_to_string(&mut answer)?;
        client.write_all(self.amended_status(&answer).unwrap_or(answer).as_bytes())
    }

    /// The answer to a request such as `/.step/0/2/1`. With the query `?violated`, each step of a
    /// list is also judged, and with `?no-return` a run has its point of no return. `None` for
    /// any other request, and if there is no such path.
    fn described(&self, request: &str) -> Option<String> {
        let (request, query) = request.split_once('?').unwrap_or((request, ""));
        let request = request.strip_prefix("/.")?;
        let (what, address) = request.split_once('/').unwrap_or((request, ""));
        let (walk, judges) = (|| self.steps.walk(address), query == "violated");
        let described = match what {
            "run" => self.steps.run(&walk()?, query == "no-return"),
            "step" => self.steps.last(&walk()?),
            "path" => self.steps.all(walk()?, judges),
            "next" if address.is_empty() => self.steps.starts(judges),
            "next" => self.steps.next(walk()?, judges),
            _ => return None,
        };
        Some(success("application/json", &described.to_string()))
    }

    /// Amends the answer to a request for the status. `None` if the answer is an error.
    fn amended_status(&self, answer: &str) -> Option<String> {
        let mut shown: Value = serde_json::from_str(body(answer)?).ok()?;
        status::amend(&self.steps, self.gate.phase(), &mut shown);
        Some(success("application/json", &shown.to_string()))
    }
}

/// The body of an answer.
fn body(answer: &str) -> Option<&str> {
    answer.split_once("\r\n\r\n").map(|(_, body)| body)
}

/// An answer with this body.
fn success(media_type: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "HTTP/1.1 200 OK\r\nContent-Type: {media_type}; charset=utf-8\r\n\
         Content-Length: {length}\r\nConnection: close\r\n\r\n{body}"
    )
}

/// The answer that has stateright's page, with more elements at the end of its head.
fn with_additions(answer: &str, additions: &str) -> Option<String> {
    let page = body(answer)?.replacen("</head>", &format!("{additions}</head>"), 1);
    Some(success("text/html", &page))
}

/// A connection to the explorer, which may have to start first.
fn connected(explorer: SocketAddr) -> io::Result<TcpStream> {
    let begin = Instant::now();
    loop {
        match TcpStream::connect(explorer) {
            Err(_) if begin.elapsed() < Duration::from_secs(5) => {
                std::thread::sleep(Duration::from_millis(5));
            }
            outcome => return outcome,
        }
    }
}

/// The explorer's answer that has a file.
fn fetched(explorer: SocketAddr, file: &str) -> io::Result<String> {
    let mut explorer = connected(explorer)?;
    write!(explorer, "GET {file} HTTP/1.0\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    explorer.read_to_string(&mut answer)?;
    Ok(answer)
}

/// The process works in an empty folder until this is dropped.
struct Elsewhere {
    before: Option<PathBuf>,
    _empty: Option<tempfile::TempDir>,
}

impl Elsewhere {
    fn new() -> Elsewhere {
        let (before, empty) = (std::env::current_dir().ok(), tempfile::tempdir().ok());
        if let (Some(_), Some(empty)) = (&before, &empty) {
            let _ = std::env::set_current_dir(empty.path());
        }
        Elsewhere { before, _empty: empty }
    }
}

impl Drop for Elsewhere {
    fn drop(&mut self) {
        if let Some(before) = &self.before {
            let _ = std::env::set_current_dir(before);
        }
    }
}
