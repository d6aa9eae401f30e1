//! Node identities and the mutually authenticated connections between the nodes of a ring.
//!
//! Every node has a certificate from the ring's own authority that names the ring and the node. Both ends of a
//! connection present one, which identifies them to each other. One connection to each node carries all traffic between
//! the two.
//!
//! Pipeline stage: the transport for *route*, *replicate* and *query* whenever they leave the node. This crate does not
//! interpret messages or decide ring membership: it is given addresses and provides a channel for each node.
//!
//! Guarantees:
//! - A client without a certificate of this ring can use only the service that admits new nodes.
//! - Idle connections that never complete a handshake do not block other clients.
//! - A node is addressed by its id: the connection fails if the server at its address has another certificate.

mod certificate_info;
mod error;
mod former_ring;
mod handshakes;
mod identity;
mod listener;
mod peer_stream;
mod peers;
mod resolver;
mod rotation;
mod tls;
mod unauthenticated;

pub use error::PeerError;
pub use identity::{NodeCredentials, PeerIdentity, RingAuthority};
pub use listener::{PeerListener, caller};
pub use peer_stream::{PeerInfo, PeerStream};
pub use peers::{PeerState, Peers, admission_channel, connect_raw};
pub use rotation::RotationStep;
pub use unauthenticated::{UnauthenticatedConnections, UnauthenticatedPermit};
