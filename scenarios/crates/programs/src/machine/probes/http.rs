//! The HTTP request of a probe, and the meaning of its response.

use shaketable_guest::Probe;

use crate::machine::requests::Failure;
use crate::machine::requests::http::{self, Extent};

const HOST: &str = "localhost";

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Response {
    /// The headers have not ended.
    Incomplete,
    /// The body has not ended.
    Partial,
    OtherProtocol,
    /// The status code, and the path of a redirect to the same port.
    Status(u16, Option<String>),
}

pub(super) fn request(port: u16, path: &str) -> String {
    format!(
        "GET {path} HTTP/1.1\r\nHost: {HOST}:{port}\r\nUser-Agent: shaketable\r\nAccept: */*\r\nConnection: close\r\n\r\n"
    )
}

/// Reads the whole response, with the query of a redirect.
pub(super) fn parse_whole(port: u16, probe: &Probe) -> Response {
    let head = parse_head(port, probe.response());
    if !matches!(head, Response::Status(..)) {
        return head;
    }
    let is_complete = match http::Response::parse(probe.response(), "GET") {
        _ if probe.is_truncated() => true,
        Ok(Some(response)) if response.extent != Extent::Unframed => response.extent == Extent::Complete,
        // Only the end of the connection ends such a body, or one that is too large or unsupported.
        Ok(_) | Err(Failure::Fatal(_)) => probe.has_ended(),
        Err(_) => return Response::OtherProtocol,
    };
    if is_complete { head } else { Response::Partial }
}

/// Reads only the head of the final response.
fn parse_head(port: u16, bytes: &[u8]) -> Response {
    let response = match http::Response::parse(bytes, "HEAD") {
        Ok(Some(response)) => response,
        Ok(None) => return Response::Incomplete,
        Err(_) => return Response::OtherProtocol,
    };
    let status = response.status;
    let location = response.header("location").filter(|_| status / 100 == 3);
    let redirect = location.and_then(|url| local_target(port, url)).map(str::to_owned);
    Response::Status(status, redirect)
}

/// Returns the path and the query of a URL on the same port.
fn local_target(port: u16, url: &str) -> Option<&str> {
    let origins = [format!("http://{HOST}:{port}"), format!("http://{HOST}")];
    let relative = origins.iter().find_map(|origin| url.strip_prefix(origin)).unwrap_or(url);
    let target = relative.split('#').next()?;
    let is_local = target.starts_with('/') && !target.starts_with("//");
    (is_local && target.bytes().all(|byte| byte.is_ascii_graphic())).then_some(target)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn responses_are_classified() {
        let redirect = |path: &str| Response::Status(302, Some(path.to_owned()));
        for (text, expected) in [
            ("", Response::Incomplete),
            ("HTT", Response::Incomplete),
            ("HTTP/1.1 200 OK\r\nA: b\r\n", Response::Incomplete),
            ("HTTP/1.0 503\n\n", Response::Status(503, None)),
            ("HTTP/1.1 103 Early Hints\r\n\r\n", Response::Incomplete),
            ("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 500 Error\r\n\r\n", Response::Status(500, None)),
            ("HTTP/1.1 302 Found\r\nLocation: /Login\r\n\r\n", redirect("/Login")),
            ("HTTP/1.1 OK\r\n\r\n", Response::OtherProtocol),
            ("-ERR unknown command\r\n", Response::OtherProtocol),
            ("HTTP/1.1 302 Found\r\nlocation: /login?next=1\r\n\r\n", redirect("/login?next=1")),
            ("HTTP/1.1 302 Found\r\nLocation: http://localhost:80/a\r\n\r\n", redirect("/a")),
            ("HTTP/1.1 302 Found\r\nLocation: http://localhost:8080/a\r\n\r\n", Response::Status(302, None)),
            ("HTTP/1.1 302 Found\r\nLocation: //other/a\r\n\r\n", Response::Status(302, None)),
        ] {
            assert_eq!(parse_head(80, text.as_bytes()), expected, "{text}");
        }
    }
}
