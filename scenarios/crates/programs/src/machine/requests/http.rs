//! Decodes an HTTP/1 response, which may be incomplete (RFC 9112).

use std::io::Read;

use flate2::read::{MultiGzDecoder, ZlibDecoder};
use httparse::Status::{Complete, Partial};

use super::{Failure, MAX_RESPONSE};
use crate::spec::operations::Reply;

const MAX_HEADERS: usize = 200;

/// How much of a body has arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Extent {
    Complete,
    Incomplete,
    /// Only the end of the connection ends it.
    Unframed,
}

pub(crate) struct Response {
    pub(crate) status: u16,
    headers: Vec<(String, String)>,
    body: Vec<u8>,
    pub(crate) extent: Extent,
}

fn malformed(what: impl std::fmt::Display) -> Failure {
    Failure::Unanswered(format!("the response is not valid HTTP: {what}"))
}

fn join_chunks(mut rest: &[u8]) -> Result<(Vec<u8>, Extent), Failure> {
    let mut body = Vec::new();
    while let Complete((start, size)) = httparse::parse_chunk_size(rest).map_err(malformed)? {
        if size == 0 {
            return Ok((body, Extent::Complete));
        }
        let Some((chunk, tail)) = rest[start..].split_at_checked(size as usize) else { break };
        body.extend(chunk);
        if tail.len() < 2 {
            break;
        }
        rest = tail.strip_prefix(b"\r\n").ok_or_else(|| malformed("a chunk is longer than its size"))?;
    }
    Ok((body, Extent::Incomplete))
}

impl Response {
    /// Returns `None` until the headers of the final response have arrived.
    pub(crate) fn parse(mut bytes: &[u8], method: &str) -> Result<Option<Response>, Failure> {
        loop {
            let mut fields = [httparse::EMPTY_HEADER; MAX_HEADERS];
            let mut head = httparse::Response::new(&mut fields);
            let mut parser = httparse::ParserConfig::default();
            // A client must accept folded lines (RFC 9112 §5.2).
            parser.allow_obsolete_multiline_headers_in_responses(true);
            bytes = match parser.parse_response(&mut head, bytes) {
                Ok(Complete(length)) => &bytes[length..],
                Ok(Partial) => return Ok(None),
                Err(error) => {
                    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(40)]);
                    return Err(malformed(format!("{error}, in {start:?}")));
                }
            };
            let Some(status @ 200..) = head.code else { continue };
            let unfold =
                |value: &[u8]| String::from_utf8_lossy(value).lines().map(str::trim).collect::<Vec<_>>().join(" ");
            let header = |field: &httparse::Header<'_>| (field.name.into(), unfold(field.value));
            let headers = head.headers.iter().map(header).collect();
            let mut response = Response { status, headers, body: Vec::new(), extent: Extent::Complete };
            if method != "HEAD" && status != 204 && status != 304 {
                (response.body, response.extent) = response.frame(bytes)?;
            }
            return Ok(Some(response));
        }
    }

    pub(crate) fn header<'a>(&'a self, wanted: &'a str) -> Option<&'a str> {
        self.values(wanted).next()
    }

    fn values<'a>(&'a self, wanted: &'a str) -> impl Iterator<Item = &'a str> {
        let found = self.headers.iter().filter(move |(name, _)| name.eq_ignore_ascii_case(wanted));
        found.map(|(_, value)| value.trim())
    }

    fn lowercase_header(&self, header: &str) -> Option<String> {
        self.header(header).map(str::to_ascii_lowercase)
    }

    fn frame(&self, bytes: &[u8]) -> Result<(Vec<u8>, Extent), Failure> {
        match (self.lowercase_header("transfer-encoding").as_deref(), self.header("content-length")) {
            (Some("chunked"), _) => join_chunks(bytes),
            (Some(other), _) => Err(Failure::Fatal(format!("the transfer encoding `{other}` is not supported"))),
            (None, None) => Ok((bytes.to_vec(), Extent::Unframed)),
            // RFC 9112 §6.3.
            (None, Some(length)) if self.values("content-length").any(|other| other != length) => {
                Err(malformed("conflicting values of Content-Length"))
            }
            (None, Some(length)) => match length.parse().map_err(|_| malformed("invalid Content-Length"))? {
                length if length > MAX_RESPONSE => Err(Failure::too_large()),
                length if length > bytes.len() => Ok((bytes.to_vec(), Extent::Incomplete)),
                length => Ok((bytes[..length].to_vec(), Extent::Complete)),
            },
        }
    }

    /// Returns the status and the headers.
    pub(super) fn head(&self) -> Reply {
        let is_success = self.status / 100 == 2;
        Reply { status: Some(self.status), is_success, headers: self.headers.clone(), text: String::new() }
    }

    /// Returns the response with its decompressed body.
    pub(crate) fn decode(&self) -> Result<Reply, Failure> {
        let reader: Box<dyn Read> = match self.lowercase_header("content-encoding").as_deref() {
            _ if self.body.is_empty() => return Ok(self.head()),
            None | Some("identity") => Box::new(&self.body[..]),
            Some("gzip" | "x-gzip") => Box::new(MultiGzDecoder::new(&self.body[..])),
            Some("deflate") => Box::new(ZlibDecoder::new(&self.body[..])),
            Some(other) => return Err(Failure::Fatal(format!("the content encoding `{other}` is not supported"))),
        };
        let mut limited = reader.take(MAX_RESPONSE as u64 + 1);
        let mut body = Vec::new();
        let mut is_valid = true;
        // The checksum selects its instructions with `cpuid`.
        shaketable_guest::unrestricted(&mut || is_valid = limited.read_to_end(&mut body).is_ok());
        if body.len() > MAX_RESPONSE {
            return Err(Failure::too_large());
        } else if !is_valid {
            return Err(malformed("the body cannot be decompressed"));
        } else if self.lowercase_header("content-type").is_some_and(|kind| kind.contains("utf-16")) {
            return Err(Failure::Fatal("the response is in UTF-16, which is not supported".to_owned()));
        }
        let text = String::from_utf8_lossy(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&body));
        Ok(Reply { text: text.into_owned(), ..self.head() })
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::{GzEncoder, ZlibEncoder};

    use super::*;

    fn response(headers: &str, body: &[u8]) -> Vec<u8> {
        [format!("HTTP/1.1 200 OK\r\n{headers}\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(), body].concat()
    }

    fn gzip(body: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(body).unwrap();
        encoder.finish().unwrap()
    }

    fn text(bytes: &[u8]) -> Result<String, Failure> {
        let response = Response::parse(bytes, "GET")?.unwrap();
        assert_eq!(response.extent, Extent::Complete);
        response.decode().map(|reply| reply.text)
    }

    #[test]
    fn a_response_is_complete_only_with_its_last_byte() {
        let mut deflate = ZlibEncoder::new(Vec::new(), Compression::fast());
        deflate.write_all(b"[1,2]").unwrap();
        let chunked = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n\
                       3;x=y\r\n[1,\r\n2\r\n2]\r\n0\r\n";
        for bytes in [
            response("A: b", b"[1,2]"),
            response("A: b\r\n c", b"[1,2]"),
            response("A: b", "\u{feff}[1,2]".as_bytes()),
            response("Content-Encoding: gzip", &gzip(b"[1,2]")),
            response("Content-Encoding: deflate", &deflate.finish().unwrap()),
            chunked.into(),
        ] {
            assert_eq!(text(&bytes).as_deref(), Ok("[1,2]"));
            for length in 0..bytes.len() {
                let prefix = Response::parse(&bytes[..length], "GET").unwrap();
                assert!(prefix.is_none_or(|response| response.extent == Extent::Incomplete), "{length}");
            }
        }
    }

    #[test]
    fn some_responses_have_no_body() {
        assert_eq!(text(b"HTTP/1.1 204 No Content\r\n\r\n").as_deref(), Ok(""));
        let head = Response::parse(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", "HEAD").unwrap().unwrap();
        assert_eq!(head.extent, Extent::Complete);
    }

    #[test]
    fn invalid_utf8_leaves_the_rest_readable() {
        assert_eq!(text(&response("A: b", b"caf\xe9 7")).as_deref(), Ok("caf\u{fffd} 7"));
    }

    #[test]
    fn damaged_responses_are_unknown_and_unsupported_ones_are_errors() {
        let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
        for bytes in [
            b"-ERR unknown command\r\n".to_vec(),
            b"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n".to_vec(),
            format!("{chunked}1\r\nabc\r\n0\r\n").into(),
            format!("{chunked}x\r\n").into(),
            response("Content-Length: 0", b"[1,2]"),
            response("Content-Encoding: gzip", &gzip(b"[1,2]")[..20]),
        ] {
            assert!(matches!(text(&bytes), Err(Failure::Unanswered(_))), "{bytes:?}");
        }
        for (bytes, cause) in [
            (b"HTTP/1.1 200 OK\r\nContent-Length: 4194305\r\n\r\n".to_vec(), "4 MiB"),
            (response("Content-Encoding: gzip", &gzip(&[b'0'; 1 << 16]).repeat(65)), "4 MiB"),
            (response("Content-Encoding: br", b"x"), "`br`"),
            (response("Content-Type: text/plain; charset=UTF-16", b"7\0"), "UTF-16"),
        ] {
            assert!(matches!(text(&bytes), Err(Failure::Fatal(why)) if why.contains(cause)), "{cause}");
        }
    }
}
