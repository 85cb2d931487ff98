//! A server on axum, and hyper's client with its pool of connections.

use std::time::Duration;

use axum::Router;
use axum::handler::Handler;
use axum::routing::post;
use http_body_util::BodyExt;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use tokio::net::TcpListener;

/// Answers each POST to port 80 with `handler`.
pub async fn serve<T: 'static>(handler: impl Handler<T, ()>) {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    axum::serve(listener, Router::new().route("/", post(handler))).await.unwrap();
}

#[derive(Clone)]
pub struct Http {
    client: Client<HttpConnector, String>,
    timeout: Duration,
}

impl Http {
    /// A client whose requests end after this many milliseconds.
    pub fn with_timeout(milliseconds: u64) -> Http {
        let client = Client::builder(TokioExecutor::new()).build_http();
        Http { client, timeout: Duration::from_millis(milliseconds) }
    }

    pub fn without_timeout() -> Http {
        Http::with_timeout(u64::MAX)
    }

    /// The body of the answer of `host` to a POST, if that succeeds.
    pub async fn post(&self, host: &str, body: &str) -> Option<String> {
        let request =
            hyper::Request::post(format!("http://{host}/")).body(body.to_owned()).unwrap();
        let exchange = async {
            let response = self.client.request(request).await.ok()?;
            let response = Some(response).filter(|response| response.status().is_success())?;
            String::from_utf8(response.collect().await.ok()?.to_bytes().into()).ok()
        };
        tokio::time::timeout(self.timeout, exchange).await.ok()?
    }
}
