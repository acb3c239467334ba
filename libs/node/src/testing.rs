//! Support for the tests of crates that start servers.

use std::net::{Ipv4Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

/// Returns a loopback address that is reserved until this process exits. A server can listen on it any number of times, and
/// connections are refused while none does.
///
/// A port that is merely free now can be given to another test before the server binds it, or while the server is restarting. So
/// a socket stays bound to the port without listening. The kernel then never picks the port for `connect` or for port 0, while
/// `SO_REUSEADDR`, which listeners set too, lets a server bind it explicitly.
///
/// # Panics
/// If the socket cannot be created or bound.
#[must_use]
pub fn reserve_address() -> SocketAddr {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.set_reuse_address(true).expect("SO_REUSEADDR");
    socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into()).expect("a free port");
    let address = socket.local_addr().ok().and_then(|address| address.as_socket()).expect("its address");
    std::mem::forget(socket);
    address
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_reserved_port_is_given_only_to_a_server_that_names_it() {
        let reserved: HashSet<SocketAddr> = (0..50).map(|_| reserve_address()).collect();
        assert_eq!(reserved.len(), 50);
        // Without the reservation, about 35 of these would get one of the ports.
        for _ in 0..5000 {
            let other = TcpListener::bind("127.0.0.1:0").expect("a port");
            assert!(!reserved.contains(&other.local_addr().expect("bound")));
        }
        let address = reserve_address();
        assert!(TcpStream::connect(address).is_err());
        for _ in 0..2 {
            let _server = TcpListener::bind(address).expect("the server can listen");
            TcpStream::connect(address).expect("connects");
        }
    }
}
