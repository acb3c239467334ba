//! HAProxy's PROXY protocol, version 2: a header in which a proxy reports its client's address before the client's data.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

/// The signature that starts every header.
const SIGNATURE: [u8; 12] = *b"\r\n\r\n\0\r\nQUIT\n";
/// The version and command byte for a connection proxied for a client.
const PROXY: u8 = 0x21;
/// The version and command byte for the proxy's own connection, such as a health check.
const LOCAL: u8 = 0x20;
const TCP4: u8 = 0x11;
const TCP6: u8 = 0x21;
/// The type of the TLV that describes the client's TLS connection.
const SSL: u8 = 0x20;
/// The flag that is set if the client connected over TLS.
const CLIENT_SSL: u8 = 1;
/// The type of the empty TLV with which a router says that it reads the engine's messages itself. It is from
/// the range for custom types.
const ROUTER: u8 = 0xE5;
/// The maximum accepted header size. Common proxies send a few hundred bytes.
const BYTES_MAX: usize = 4096;

/// A client behind a proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProxiedClient {
    /// The client's address.
    pub client: SocketAddr,
    /// Whether the client's connection to the proxy is encrypted.
    pub encrypted: bool,
}

impl ProxiedClient {
    /// Encodes the PROXY header. `server` is the address that the client connected to.
    #[must_use]
    pub fn encode_header(&self, server: SocketAddr) -> Vec<u8> {
        self.encode_with(server, &[])
    }

    /// Like [`ProxiedClient::encode_header`], with the mark that distinguishes a router from other proxies.
    #[must_use]
    pub fn encode_router_header(&self, server: SocketAddr) -> Vec<u8> {
        self.encode_with(server, &[ROUTER, 0, 0])
    }

    fn encode_with(&self, server: SocketAddr, tlvs: &[u8]) -> Vec<u8> {
        let mut rest = Vec::new();
        let (client, server) = (canonical(self.client), canonical(server));
        let family = match (client.ip(), server.ip()) {
            (IpAddr::V4(from), IpAddr::V4(to)) => {
                rest.extend(from.octets().into_iter().chain(to.octets()));
                TCP4
            }
            (from, to) => {
                rest.extend([from, to].into_iter().flat_map(|ip| wide(ip).octets()));
                TCP6
            }
        };
        rest.extend([client.port(), server.port()].into_iter().flat_map(u16::to_be_bytes));
        if self.encrypted {
            // No client certificate was requested, so report "not verified".
            rest.extend([SSL, 0, 5, CLIENT_SSL, 0, 0, 0, 1]);
        }
        rest.extend(tlvs);
        let mut header = SIGNATURE.to_vec();
        header.extend([PROXY, family]);
        header.extend((rest.len() as u16).to_be_bytes());
        header.extend(rest);
        header
    }

    /// Reads a PROXY header and nothing beyond it. Returns `None` if there is no header or the connection is the proxy's own.
    ///
    /// # Errors
    /// The connection is lost, or the header is malformed.
    pub async fn read_header(stream: &mut TcpStream) -> io::Result<Option<ProxiedClient>> {
        Ok(ProxyHeader::read(stream).await?.and_then(|header| header.client))
    }
}

/// The contents of a PROXY header.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProxyHeader {
    /// The client, unless the connection is the proxy's own or has no IP address.
    pub client: Option<ProxiedClient>,
    /// Whether the header has a router's mark. A client behind another proxy cannot set it.
    pub is_from_router: bool,
}

impl ProxyHeader {
    /// Reads a header and nothing beyond it. Returns `None` if there is none.
    ///
    /// # Errors
    /// The connection is lost, or the header is malformed.
    pub async fn read(stream: &mut TcpStream) -> io::Result<Option<ProxyHeader>> {
        let mut first = [0];
        if stream.peek(&mut first).await? == 0 || first[0] != SIGNATURE[0] {
            return Ok(None);
        }
        let mut head = [0; 16];
        stream.read_exact(&mut head).await?;
        let [.., version, family, high, low] = head;
        let len = usize::from(u16::from_be_bytes([high, low]));
        if head[..12] != SIGNATURE || !matches!(version, PROXY | LOCAL) || len > BYTES_MAX {
            return Err(garbage());
        }
        let mut rest = vec![0; len];
        stream.read_exact(&mut rest).await?;
        Ok(Some(if version == LOCAL { ProxyHeader::default() } else { parse(family, &rest)? }))
    }
}

fn parse(family: u8, rest: &[u8]) -> io::Result<ProxyHeader> {
    let (client, more) = match family {
        TCP4 => {
            let (addresses, more) = rest.split_first_chunk::<12>().ok_or_else(garbage)?;
            let [a, b, c, d, _, _, _, _, high, low, _, _] = *addresses;
            (SocketAddr::new(Ipv4Addr::new(a, b, c, d).into(), u16::from_be_bytes([high, low])), more)
        }
        TCP6 => {
            let (addresses, more) = rest.split_first_chunk::<36>().ok_or_else(garbage)?;
            let (ip, behind) = addresses.split_first_chunk::<16>().ok_or_else(garbage)?;
            (SocketAddr::new(Ipv6Addr::from(*ip).into(), u16::from_be_bytes([behind[16], behind[17]])), more)
        }
        // Unix-domain sockets and unspecified families have no usable address.
        _ => return Ok(ProxyHeader::default()),
    };
    let encrypted = find_tlv(more, SSL).and_then(<[u8]>::first).is_some_and(|flags| flags & CLIENT_SSL != 0);
    let client = Some(ProxiedClient { client: canonical(client), encrypted });
    Ok(ProxyHeader { client, is_from_router: find_tlv(more, ROUTER).is_some() })
}

/// Returns the value of one of the TLVs after the addresses.
fn find_tlv(mut more: &[u8], wanted: u8) -> Option<&[u8]> {
    loop {
        let ([kind, high, low], rest) = more.split_first_chunk::<3>()?;
        let (value, behind) = rest.split_at_checked(usize::from(u16::from_be_bytes([*high, *low])))?;
        if *kind == wanted {
            return Some(value);
        }
        more = behind;
    }
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

fn wide(ip: IpAddr) -> Ipv6Addr {
    match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped(),
        IpAddr::V6(ip) => ip,
    }
}

fn garbage() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "invalid PROXY protocol version 2 header")
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ProxiedClient`")]
pub use self::ProxiedClient as Proxied;

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;
    use tokio::net::TcpListener;

    use super::*;

    /// Parses a connection that starts with `bytes`, and returns the result and the unread bytes.
    async fn read(bytes: &[u8]) -> (io::Result<Option<ProxiedClient>>, Vec<u8>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let mut sender = TcpStream::connect(listener.local_addr().expect("bound")).await.expect("connects");
        let (mut stream, _) = listener.accept().await.expect("accepted");
        sender.write_all(bytes).await.expect("sent");
        drop(sender);
        let read = ProxiedClient::read_header(&mut stream).await;
        let mut left = Vec::new();
        stream.read_to_end(&mut left).await.expect("the rest");
        (read, left)
    }

    #[tokio::test]
    async fn a_header_is_read_back_and_nothing_behind_it() {
        let server = "10.0.0.1:5432".parse().expect("an address");
        for client in ["203.0.113.9:40000", "[2001:db8::7]:1"] {
            for encrypted in [false, true] {
                let proxied = ProxiedClient { client: client.parse().expect("an address"), encrypted };
                let mut bytes = proxied.encode_header(server);
                bytes.extend(b"startup");
                let (read, left) = read(&bytes).await;
                assert_eq!((read.expect("a header"), left.as_slice()), (Some(proxied), &b"startup"[..]));
            }
        }
    }

    #[tokio::test]
    async fn others_begin_otherwise() {
        let (none, left) = read(b"\0\0\0\x08\x04\xd2\x16\x2f").await;
        assert_eq!((none.expect("no header"), left.len()), (None, 8));
        let (garbled, _) = read(b"\r\n\r\n\0\r\nQUIT\n\x31\x11\0\0").await;
        assert!(garbled.is_err(), "another version");
        let (short, _) = read(b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x04abcd").await;
        assert!(short.is_err(), "no room for addresses");
        let (own, _) = read(b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0").await;
        assert_eq!(own.expect("a check of the proxy's own"), None);
        assert!(read(b"").await.0.expect("nobody").is_none());
    }
}
