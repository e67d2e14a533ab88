//! Gives answers as YAML and with gzip, to clients that ask for it. Streams and files stay as they are.

use std::io::{self, Write as _};

use axum::body::{Bytes, HttpBody as _};
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use axum::response::{IntoResponse as _, Response};
use flate2::Compression;
use flate2::write::GzEncoder;
use muster_input::yaml::yaml;
use muster_types::{Code, Problem};

/// Smaller answers fit into one packet anyway.
const PACKED_MIN: u64 = 1024;

/// How a client wants its answer.
#[derive(Clone, Copy)]
pub struct WantedFormat {
    yaml: bool,
    gzip: bool,
}

impl WantedFormat {
    pub fn by(headers: &HeaderMap) -> Self {
        let of_type = |end| weight(headers, header::ACCEPT, end);
        Self {
            yaml: of_type("yaml") > of_type("/json"),
            gzip: weight(headers, header::ACCEPT_ENCODING, "gzip") > 0.0,
        }
    }

    pub async fn convert(mut self, mut response: Response) -> Response {
        let media_type = response.headers().get(header::CONTENT_TYPE);
        if media_type.is_none_or(|it| it != "application/json") {
            return response;
        }
        let vary = HeaderValue::from_static("accept, accept-encoding, origin");
        response.headers_mut().insert(header::VARY, vary);
        let size = response.body().size_hint().lower();
        self.gzip &= size >= PACKED_MIN;
        if size == 0 || !self.yaml && !self.gzip {
            return response;
        }
        let (mut parts, body) = response.into_parts();
        let converted = async {
            let json = axum::body::to_bytes(body, usize::MAX).await.ok()?;
            tokio::task::spawn_blocking(move || self.encode(json))
                .await
                .ok()?
                .ok()
        };
        let Some(body) = converted.await else {
            return Problem::new(Code::Internal, "the answer could not be encoded").into_response();
        };
        parts.headers.remove(header::CONTENT_LENGTH);
        let mut set = |name, value| parts.headers.insert(name, HeaderValue::from_static(value));
        if self.yaml {
            set(header::CONTENT_TYPE, "application/yaml");
        }
        if self.gzip {
            set(header::CONTENT_ENCODING, "gzip");
        }
        Response::from_parts(parts, body.into())
    }

    fn encode(self, mut body: Bytes) -> io::Result<Bytes> {
        if self.yaml {
            body = yaml(&serde_json::from_slice(&body)?).into();
        }
        if self.gzip {
            let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
            packed.write_all(&body)?;
            body = packed.finish()?.into();
        }
        Ok(body)
    }
}

/// The highest weight that a header gives to a name with this ending (RFC 9110 §12.4.2), or 0.
fn weight(headers: &HeaderMap, name: HeaderName, end: &str) -> f32 {
    let lines = headers
        .get_all(name)
        .into_iter()
        .filter_map(|line| line.to_str().ok());
    let weights = lines.flat_map(|line| line.split(',')).filter_map(|offer| {
        let mut parts = offer.split(';').map(str::trim);
        parts
            .next()
            .filter(|name| name.to_ascii_lowercase().ends_with(end))?;
        parts
            .find_map(|it| it.strip_prefix("q="))
            .map_or(Some(1.0), |it| it.parse().ok())
    });
    weights.fold(0.0, f32::max)
}
