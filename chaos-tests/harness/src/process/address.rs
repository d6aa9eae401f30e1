//! Loopback addresses that stay available while no process listens on them.

use std::{io, net::Ipv4Addr, sync::Mutex};

use tokio::net::TcpSocket;

static RESERVATIONS: Mutex<Vec<TcpSocket>> = Mutex::new(Vec::new());

/// Returns an address for a server that starts later or restarts. On Linux, it is reserved until this process exits.
///
/// The kernel does not assign the port of a bound socket to others. With `SO_REUSEADDR`, a server can still bind it explicitly.
///
/// # Errors
/// Fails if no port is free.
pub fn reserve_address() -> io::Result<String> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
    let address = socket.local_addr()?.to_string();
    // Other operating systems would not let the server bind the port.
    if cfg!(target_os = "linux")
        && let Ok(mut reservations) = RESERVATIONS.lock()
    {
        reservations.push(socket);
    }
    Ok(address)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn the_address_stays_bound_between_two_servers() {
        let address = reserve_address().unwrap();
        drop(TcpListener::bind(&address).unwrap());
        TcpStream::connect(&address).unwrap_err();
        TcpSocket::new_v4()
            .unwrap()
            .bind(address.parse().unwrap())
            .unwrap_err();
        TcpListener::bind(&address).unwrap();
    }
}
