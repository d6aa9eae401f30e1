//! A minimal HTTP client for nodes on this machine.

use std::{
    io::{Read, Write},
    net::TcpStream,
    time::Duration,
};

use anyhow::{Context, ensure};

/// Longer than any response on loopback takes. A debug build compiles its browser tables on the first beacon, which
/// takes minutes on a busy machine.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);
/// Far more than the largest response, which is the description of a ring.
const RESPONSE_BYTES_MAX: u64 = 4 << 20;

/// Sends a request and returns the body of a successful response. `request` is the method and path, and each item of
/// `headers` is a complete line.
pub(crate) fn send(
    address: &str,
    request: &str,
    headers: &[&str],
    body: &str,
) -> anyhow::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    // With HTTP/1.0 the body ends when the connection closes.
    let mut head = format!("{request} HTTP/1.0\r\nHost: {address}\r\nConnection: close\r\n");
    for header in headers {
        head += &format!("{header}\r\n");
    }
    head += &format!("Content-Length: {}\r\n\r\n{body}", body.len());
    stream.write_all(head.as_bytes())?;
    let mut response = String::new();
    stream
        .take(RESPONSE_BYTES_MAX)
        .read_to_string(&mut response)?;
    let (head, body) = response
        .split_once("\r\n\r\n")
        .context("the response has no body")?;
    let status = head.lines().next().unwrap_or_default();
    ensure!(status.contains(" 20"), "{request}: {status}: {body}");
    Ok(body.to_owned())
}
